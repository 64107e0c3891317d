"""One table of protocols: each entry runs with the settings of its own section."""

import subprocess
import sys

import numpy as np
import pytest

from cocon.config.schema import Evaluation, Finetune, Jobs
from cocon.datasets.labelled_split import labelled_split
from cocon.evaluation.finetune import finetune
from cocon.evaluation.settings import EnsembleSettings, EvaluateSettings, FinetuneSettings
from cocon.registry.protocols import FEATURES, FRAMES, PROTOCOLS, described, protocols_on
from cocon.versions import STAGES
from tests.evaluation.conftest import TASK, make_features, make_videos


@pytest.mark.parametrize("name", protocols_on(FEATURES))
def test_a_protocol_on_features_tells_separable_classes_apart(name: str) -> None:
    entry, videos = PROTOCOLS[name], make_videos(6, 4)
    split, features = labelled_split(videos, "1"), make_features(videos, 5 * np.eye(3, 8), 0.3)
    settings = EvaluateSettings().of(name)
    assert settings == EnsembleSettings().of(name) == Evaluation().section(name)
    assert name in STAGES
    assert entry.load()(TASK, split, features, settings).hits().tolist() == [True] * 12
    if entry.joined:
        views = {"rgb": features, "flow": make_features(videos, np.zeros((3, 8)), 1.0, view="flow")}
        by_rgb, by_noise = (
            entry.load_joined()(TASK, split, views, {"rgb": weight, "flow": 1 - weight}, settings)
            .hits()
            .mean()
            for weight in (0.9, 0.0)
        )
        assert by_noise < 0.7 < by_rgb == 1


@pytest.mark.parametrize("name", protocols_on(FRAMES))
def test_a_protocol_on_frames_is_a_fine_tuning_with_its_own_settings(name: str) -> None:
    settings = FinetuneSettings().of(name)
    assert isinstance(settings, Finetune)
    assert settings == Evaluation().section(name)
    assert [other for other in protocols_on(FRAMES) if FinetuneSettings().of(other) == settings] == [name]
    assert PROTOCOLS[name].load() is finetune
    assert PROTOCOLS[name].job in Jobs.model_fields


def test_help_has_title_and_source() -> None:
    text = described(FRAMES)
    assert "finetune_dpc: Fine-tuning as in DPC (Han et al. 2019, arXiv 1909.04656); " in text
    assert "linear: Linear probe; " in described(FEATURES)


def test_the_table_is_light() -> None:
    code = (
        "import sys, cocon.registry.protocols; print({'torch', 'numpy', 'pydantic'} & set(sys.modules) or '')"
    )
    result = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert result.stdout.strip() == ""
