"""A second observer's rows are added to a finished project of recordings."""

from pathlib import Path

import pytest

from tests.commands.test_run import cocon_run
from tests.releases.archives import unpacked


def events_without_split() -> list[list[str]]:
    """The run sets a recording aside for the test, which that release did not."""
    return [row.split(",")[:4] for row in Path("results/rec/events.csv").read_text().splitlines()]


@pytest.mark.thorough
def test_the_agreement_stands_beside_the_model(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(unpacked("0.8.0", tmp_path))
    head, *rows = Path("events.csv").read_text().splitlines()
    second = [f"{row},<Ben>" for row in rows if "arena_0" in row and "rear" not in row]
    Path("two.csv").write_text("\n".join([f"{head},Observer ID", *second, *(f"{row},Anna" for row in rows)]))
    learned = events_without_split()
    output = cocon_run("rec", "--table", "two.csv", "--configfile", "short.yaml", "--cores", "1", "-v")
    assert events_without_split() == learned
    assert "\nsecond observer " in output
    assert "The second observer (&#39;&lt;Ben&gt;&#39;) is" in Path("results/rec/report.html").read_text()
