from pathlib import Path

import pytest

from cocon.config.schema.observed import ObservedView
from cocon.errors import ConfigError
from cocon.own.partners.given_views import GivenViews


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (({"rgb": "."}, None), "the name of a view of the video"),
        (({"my tracks": "."}, None), "cannot name a view"),
        (({"tracks": "nowhere"}, None), "there is no folder"),
        (("dlc/", None), "must map names to folders"),
        (({"tracks": "."}, None, {"tracks": "."}), "as a view and as a training view"),
        (({"tracks": "."}, float("nan")), "a rate of nan is not possible"),
        (({"tracks": "."}, {"gyro": 50}), "a rate is given for 'gyro', but the views are: tracks"),
        ((None, 30), "only videos"),
    ],
)
def test_wrong_arguments_get_a_sentence(
    arguments, sentence: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(ConfigError, match=sentence):
        GivenViews.of(*arguments).on_top_of({})


def test_a_plain_rate_leaves_the_views_of_earlier_commands_alone(tmp_path: Path) -> None:
    views = GivenViews.of({"gyro": tmp_path}, 50).on_top_of({"acc": ObservedView(files=tmp_path, rate=100)})
    assert {name: view["rate"] for name, view in views.items()} == {"acc": 100, "gyro": 50}
