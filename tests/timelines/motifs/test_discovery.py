"""Motifs of made-up features, in which each behaviour adds a direction of its own to noise."""

from collections.abc import Mapping
from dataclasses import replace

import numpy as np
import pytest

from cocon.timelines.features.components import Projection, StepFeatures
from cocon.timelines.features.presence import ABSENT, MOVING
from cocon.timelines.motifs import pieces
from cocon.timelines.motifs.discovery import find_motifs
from cocon.timelines.motifs.result import Motifs

#: A script has a letter for each bout of so many seconds; "-" is an empty scene, and "B" is nearly "b".
BOUT = 12
DIRECTIONS = dict(zip("abcd-", np.eye(5, 8), strict=True)) | {"B": np.array([0, 1, 0, 0, 0, 0.6, 0, 0])}
SCRIPTS = {"day1": "abacabca", "day2": "bacabaab", "day3": "cabaabac"}


def features_for(scripts: Mapping[str, str], noise: float = 0.1) -> dict[str, StepFeatures]:
    """Return two views of the recordings, at five time steps per second."""
    random = np.random.default_rng(0)
    letters = {name: np.repeat(list(script), 5 * BOUT) for name, script in scripts.items()}
    times = {name: np.arange(len(steps) + 1) / 5 for name, steps in letters.items()}
    presence = {name: np.where(steps == "-", ABSENT, MOVING) for name, steps in letters.items()}
    projection = Projection(np.zeros(8), np.ones(8), np.eye(8))
    features = {}
    for view in ("rgb", "flow"):
        components = {
            name: random.normal([DIRECTIONS[letter] for letter in steps], noise).astype(np.float16)
            for name, steps in letters.items()
        }
        features[view] = StepFeatures(times, components, projection, presence)
    return features


def as_script(motifs: Motifs, recording: str, letters: str = "abcd") -> str:
    """Return the letter of the motif in the middle of each true bout."""
    script = ["-"] * round(motifs.recorded[recording][-1][1] / BOUT)
    for letter, motif in zip(letters, motifs.motifs, strict=False):
        for bout in motif.bouts:
            for number in range(len(script)):
                if bout.recording == recording and bout.start <= (number + 0.5) * BOUT < bout.end:
                    script[number] = letter
    return "".join(script)


def test_motifs_of_a_sample_are_found_in_all_recordings(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pieces, "_SAMPLE_STEPS", 1000)
    scripts = {"day1": "abacabab", "day2": "bacababa", "day3": "cabababa"}
    motifs, _ = find_motifs(features_for(scripts), 3, {})
    assert {name: as_script(motifs, name) for name in scripts} == scripts
    assert [motif.share for motif in motifs.motifs] == pytest.approx([4 / 8, 3 / 8, 1 / 8], abs=0.02)
    assert [motif.typical_seconds for motif in motifs.motifs] == pytest.approx([BOUT] * 3, abs=1)
    assert motifs.warnings == []


def test_a_behaviour_that_fills_the_recordings_of_treated_animals_is_not_erased() -> None:
    scripts = {"control1": "aaaaab", "control2": "baaaaa", "treated1": "cccc", "treated2": "cccc"}
    motifs, _ = find_motifs(features_for(scripts), 3, {})
    assert {name: as_script(motifs, name, "acb") for name in scripts} == scripts


def test_a_motif_of_one_individual_gets_a_warning() -> None:
    scripts = SCRIPTS | {"day4": "dab", "day5": "bda"}
    motifs, _ = find_motifs(features_for(scripts), 4, {"day4": "Ida", "day5": "Ida"})
    (warning,) = motifs.warnings
    assert "of motif_04 occurs in the group 'Ida'" in warning


def test_variants_of_one_behaviour_are_alike() -> None:
    motifs, _ = find_motifs(features_for(dict.fromkeys(SCRIPTS, "acabcaBcab")), 4, {})
    assert as_script(motifs, "day1", "acbB") == "acabcaBcab"
    assert [motif.alike for motif in motifs.motifs] == [(), (), ("motif_04",), ("motif_03",)]


def test_an_empty_scene_is_no_motif() -> None:
    scripts = {"day1": "--aba---ab", "day2": "ab-----aba"}
    motifs, _ = find_motifs(features_for(scripts), 2, {})
    assert {name: as_script(motifs, name) for name in scripts} == scripts


def test_the_lack_of_a_sensor_is_no_motif() -> None:
    features = features_for(SCRIPTS)
    sensor = features.pop("flow")
    features["acc.static"] = replace(
        sensor, times={"day1": sensor.times["day1"]}, components={"day1": sensor.components["day1"]}
    )
    motifs, _ = find_motifs(features, 3, {})
    assert {name: as_script(motifs, name) for name in SCRIPTS} == SCRIPTS


@pytest.mark.parametrize("script", ["a", "-"])
def test_a_recording_without_any_change_has_one_motif(script: str) -> None:
    motifs, _ = find_motifs(features_for({"day1": script}, noise=0), 99, {})
    assert motifs.headline() == "1 motif in 12 s of 1 recording, which is too little or too uniform for 99"
