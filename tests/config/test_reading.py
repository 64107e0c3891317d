"""Texts that are no YAML, or none that can be a configuration."""

import json
from pathlib import Path

import pytest

from cocon.config.load import load_config, parse_settings
from cocon.config.schema import Config
from cocon.errors import ConfigError
from tests.config.written import VALID, load, problem


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("results:\u00a0results\nseed: 1", "is not valid YAML: line 9 has a non-breaking space"),
        ("\u00a0seed: 1", "line 9: the line has a non-breaking space"),
        ("results:results\nseed: 1", "line 9 has no space after the colon"),
        ("jobs:\n\textract: {}", "line 10 has a tab"),
        ("results: “results”", "line 9: “ is not a valid quotation mark in YAML"),
        ("results: 'results", "line 9 has a quotation mark that is never closed"),
        ('results: "C:\\data"', "line 9 has a backslash between double quotation marks"),
        ("results: a: b", "line 9 has a second ': '"),
        ("views: [rgb, flow", "line 9 has a bracket that is never closed"),
        ("results: *mine", "line 9 has text that means something else"),
        ("```", "line 9 has Markdown syntax"),
        ("// mine\nseed: 1", "line 9 has a comment that begins with //"),
        ("---\nseed: 1", "line 9 has a second document"),
        ("   seed: 1", "line 9 has a different indentation from the lines above"),
        ("seed: \x07", "line 9 has a character that YAML does not allow, U+0007"),
        ("seed: 3\nseed: 4", "line 10: 'seed' is given twice"),
        ("results: !custom x", "line 9: the tag '!custom' has no meaning here"),
        ("results: !!python/object:os.x {}", "line 9: the tag 'tag:yaml.org,2002:python"),
        ("a: &a\n  b: *a", "line 9: the value of an anchor (&) contains itself"),
        ("<<: my", "line 9: << is not followed by the name of a section"),
        ("? [a]\n: 1", "line 9: a key is a list or a mapping"),
        pytest.param("a: " + "[" * 3000, "is nested too deeply", id="deep"),
        pytest.param("#" * 2_000_000, " bytes; a configuration has at most 1,000,000", id="large"),
    ],
)
def test_the_cause_of_what_is_refused(typed: str, expected: str) -> None:
    assert expected in problem(f"{VALID}{typed}\n")


def test_aliases_cannot_make_a_document_immense() -> None:
    levels = "".join(f"a{n + 1}: &a{n + 1} [{f'*a{n}, ' * 9}]\n" for n in range(8))
    assert "there are more than 100,000 values" in problem(f"a0: &a0 [1]\n{levels}{VALID}")


@pytest.mark.parametrize("indent", [None, "\t"])
def test_json_with_tabs_and_escapes_is_read(indent: str | None) -> None:
    text = json.dumps({"results": "🎥", "datasets": {}, "recipes": {}}, indent=indent)
    assert load(text).results == parse_settings(text, Config).results == Path("🎥")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
def test_encodings_that_a_file_names_are_read(encoding: str) -> None:
    path = Path("config.yaml")
    path.write_text(f"results: für\n{VALID}", encoding=encoding)
    assert load_config(path).results == parse_settings(str(path), Config).results == Path("für")


def test_another_encoding_is_named() -> None:
    Path("config.yaml").write_text(f"results: für\n{VALID}", encoding="latin-1")
    with pytest.raises(ConfigError, match="line 1: a character is not in UTF-8\n  hint: save it as UTF-8"):
        load_config(Path("config.yaml"))
