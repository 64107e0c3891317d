"""Prepares pretrained models and embeds texts with them, in a process of ``view_extractors``."""

import json
import logging
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path

import numpy as np

from cocon.errors import AssetError, CoConError, ConfigError
from cocon.files.hub import ModelFiles, check_available, model_files
from cocon.machine.host import environment_for_others
from cocon.registry.published_models import DEFAULT_TEXT_MODEL
from cocon.text.terminal import printable
from cocon.training.class_similarity import unit_rows

log = logging.getLogger(__name__)

#: CLIP's factor from cosines to logits.
_LOGIT_SCALE = 100.0
#: This was the best of ten prompts on the training clips of JHMDB, UT-Interaction and hockey fights.
_PROMPT = "a video of a person doing {}"
#: Frequent words of German, French, Spanish, Italian, Portuguese and Dutch that English does not have.
_FOREIGN = re.compile(
    r"\b(eine?[mnrs]?|der|das|und|auf|jemand|une|les|qui|avec|dans|personne|un[ao]?(?!-)|que|alguien|che|sul|uma"
    r"|pessoa|een|het|iemand)\b",
    re.IGNORECASE,
)
#: The text encoders of CLIP and SigLIP know fewer tokens than this if they were trained on English alone.
_MULTILINGUAL_VOCABULARY = 60_000


def prepare(settings: str, copy_to: Path | None = None) -> None:
    """Load a model with the settings of ``view-extractors published``, so that its conversion is cached.

    If there is a conversion, the folder ``copy_to`` gets it as well.
    """
    with tempfile.TemporaryDirectory(prefix="cocon-") as folder:
        _call(Path(folder), "prepare", settings, *([str(copy_to)] if copy_to else []))


def embed_texts(texts: Sequence[str], source: str = DEFAULT_TEXT_MODEL) -> np.ndarray:
    """Embed texts as unit vectors, float32 (N, D), that are comparable with the model's video features.

    A warning names the end of a text that is too long, and a text that a model of English cannot read.

    Raises:
        CoConError: a text is empty, or the model is not available or has no text encoder.
    """
    if not all(text.strip() for text in texts):
        raise ConfigError("a text is empty", "describe what is to be seen, in English")
    check_available([source])
    files = model_files(source)
    if not files.has_text:
        raise ConfigError(f"the model {source} has no text encoder", f"use {DEFAULT_TEXT_MODEL}")
    with tempfile.TemporaryDirectory(prefix="cocon-") as folder:
        output = Path(folder, "texts.npz")
        lines = [printable(" ".join(text.split())) for text in texts]
        _call(Path(folder), "text", files.source, str(output), given=json.dumps(lines))
        with np.load(output) as result:
            vectors_ND = result["vectors"]
            unread_ends = result["unread"].tolist()
    english_only = _reads_english_only(files)
    for line, unread in zip(lines, unread_ends, strict=True):
        if unread:
            log.warning(
                "a text is too long for %s, which does not read its end: '%s'", source, _short(unread)
            )
        if english_only and _looks_foreign(line):
            log.warning("%s reads English only, and '%s' does not look like it", source, _short(line))
    return unit_rows(vectors_ND)


def _short(text: str) -> str:
    return text if len(text) <= 80 else f"{text[:50]} ... {text[-25:]}"


def _reads_english_only(files: ModelFiles) -> bool:
    config = files.document("config.json")
    small = config["text_config"].get("vocab_size", 0) < _MULTILINGUAL_VOCABULARY
    return bool(small and config.get("model_type") in ("xclip", "clip", "siglip"))


def _looks_foreign(text: str) -> bool:
    """Guess from letters and frequent words whether a text is not English. "Hund springt" is missed."""
    return any(letter.isalpha() and not letter.isascii() for letter in text) or bool(_FOREIGN.search(text))


def prompt_of(label: str) -> str:
    """Return the prompt for a class. A label that begins with an article is already one."""
    words = label.replace("_", " ").split()
    described = len(words) > 1 and words[0].lower() in ("a", "an", "the")
    return " ".join(words) if described else _PROMPT.format(" ".join(words))


def zero_shot(labels: Sequence[str], source: str = DEFAULT_TEXT_MODEL) -> Callable[[np.ndarray], np.ndarray]:
    """Return a zero-shot classifier, which maps the model's features (N, D) to probabilities (N, C).

    They are a softmax of cosines, and not calibrated. Errors are those of :func:`embed_texts`.
    """
    classes_CD = embed_texts(list(map(prompt_of, labels)), source)

    def probabilities(x_ND: np.ndarray) -> np.ndarray:
        logits_NC = _LOGIT_SCALE * unit_rows(x_ND) @ classes_CD.T
        odds_NC = np.exp(logits_NC - logits_NC.max(1, keepdims=True))
        return np.asarray(odds_NC / odds_NC.sum(1, keepdims=True))

    return probabilities


def _call(scratch: Path, *arguments: str, given: str = "") -> None:
    """Run ``view_extractors.published`` with ``given`` as its input. Raise AssetError if it fails."""
    result = subprocess.run(
        [sys.executable, "-P", "-m", "view_extractors.published", *arguments],
        env=environment_for_others(scratch),
        input=given,
        stderr=subprocess.PIPE,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    if result.returncode == CoConError.exit_code:
        message, _, hint = result.stderr.strip().partition("\n  hint: ")
        raise AssetError(message.rpartition("\n")[2].removeprefix("error: "), hint)
    if result.returncode:
        last = "".join(f"\n    {line}" for line in result.stderr.strip().splitlines()[-10:])
        raise AssetError(f"the pretrained model's process ended with exit status {result.returncode}{last}")
