from cocon.report.inputs import Inputs
from cocon.report.sections import status
from tests.report.page import shown


def test_what_is_not_ok_and_what_no_shard_has(inputs: Inputs) -> None:
    inputs.videos["new"] = inputs.videos["box/box_s01"]
    page = shown(status, inputs)
    assert page.rows(0) == [[view, "23", "1", "1"] for view in inputs.views]
    assert page.rows(1)[::4] == [
        ["walk/broken", "walk", "flow", "skipped", "no frame can be decoded <moov atom not found>"],
        ["box/box_s01", "box", "flow", "repaired", "1 damaged frame repeats the one before it"],
    ]
    assert page.texts(".note") == ["pose: no person detected in 0 % of the frames."], (
        "masks in JPEG do not tell"
    )
    assert page.texts(".missing") == [
        f"1 video of the manifest has no row in the shards of {v}." for v in inputs.views
    ]
