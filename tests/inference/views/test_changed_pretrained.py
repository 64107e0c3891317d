import pytest

from cocon.errors import CheckpointError
from cocon.inference.views.extraction import _compare


@pytest.mark.parametrize("key", ["weights", "processor"])
def test_a_changed_folder_is_named(key: str) -> None:
    trained = {"model": "/old/mine", "weights": "a", "processor": "a"}
    with pytest.raises(
        CheckpointError, match="the pretrained model /new/mine has changed since the training"
    ):
        _compare("mine", trained, trained | {"model": "/new/mine", key: "b"})
