"""The reason for a rerun names a setting as the user wrote it, and describes CoCon's own entries."""

from typing import Any

import pytest

from cocon.workflow.records.store import in_words


@pytest.mark.parametrize(
    ("key", "then", "now", "reason"),
    [
        ("extraction.fps", 25, 10, "extraction.fps 25 → 10"),
        ("videos.number", 1200, 1201, "1,200 videos → 1,201"),
        ("metrics", ["cocon/rgb/linear_split1"], ["cpc/rgb/linear_split1"], "it has other rows"),
    ],
)
def test_a_change_in_words(key: str, then: Any, now: Any, reason: str) -> None:
    assert in_words(key, then, now, "videos") == reason
