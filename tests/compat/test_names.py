"""Names of earlier releases work, with a warning that names the successor."""

import sys
from importlib import import_module

import pytest

from cocon.compat.names import MODULES


@pytest.mark.parametrize(
    ("module", "former", "today"),
    [
        ("cocon.models.encoder", "Encoder", "EncoderNetwork"),
        ("cocon.pretrainings", "Pretraining", "PretrainingMethod"),
        ("cocon.losses.clip_vectors", "Clips", "ClipVectors"),
    ],
)
@pytest.mark.filterwarnings("ignore:cocon.pretrainings is the former name")
def test_former_names(module: str, former: str, today: str) -> None:
    found = import_module(module)
    with pytest.warns(FutureWarning, match=today):
        assert getattr(found, former) is getattr(found, today)
    with pytest.raises(AttributeError, match="Nothing"):
        found.Nothing  # noqa: B018


@pytest.mark.parametrize(("former", "today"), MODULES.items())
def test_former_modules(former: str, today: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delitem(sys.modules, former, raising=False)
    with pytest.warns(FutureWarning, match=today) as warned:
        assert __import__(former, fromlist=[""]) is import_module(today)
    assert warned[0].filename == __file__
