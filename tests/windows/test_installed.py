"""An installation on Windows uses what Linux has made, and gives the same answers; see commands.py."""

import csv
import importlib.util
import json
import os
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

import numpy as np
import pytest

from tests.windows.commands import COMMANDS, PROJECT, WITH_TORCH, run

pytestmark = [pytest.mark.windows, pytest.mark.skipif(sys.platform != "win32", reason="make test-windows")]

NEEDS_TORCH = pytest.mark.skipif(not importlib.util.find_spec("torch"), reason="torch is not installed")
#: of scores, and of times in seconds; other builds of FFmpeg and of the networks round differently
TOLERANCES = {"score": 0.005, "start": 0.1, "end": 0.1}


@pytest.fixture(scope="module")
def project() -> Path:
    """The tests write into it. Copying it takes long under Wine, so that is left to Linux."""
    return Path(os.environ["COCON_TESTS_FROM_LINUX"], PROJECT).resolve()


@pytest.fixture(autouse=True)
def leaves_no_temporary_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Windows does not delete a file that is still open."""
    (tmp_path / "temporary").mkdir()
    for name in ("TMPDIR", "TEMP", "TMP"):
        monkeypatch.setenv(name, str(tmp_path / "temporary"))
    yield
    assert list((tmp_path / "temporary").glob("cocon*")) == []


def rows_of(path: Path) -> list[dict[str, str]]:
    with path.open(encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


def python(code: str, folder: Path) -> object:
    return json.loads(run(["python", "-c", textwrap.dedent(code)], folder).stdout)


@pytest.mark.parametrize(
    "output", [*COMMANDS, *(pytest.param(name, marks=NEEDS_TORCH) for name in WITH_TORCH)]
)
def test_a_command_gives_what_it_gives_on_linux(project: Path, output: str) -> None:
    run(f"{(COMMANDS | WITH_TORCH)[output]} --output {output}", project)
    if output.endswith(".npz"):
        with np.load(project / output) as here, np.load(project / "linux" / output) as there:
            numbers = [name for name, array in there.items() if array.dtype.kind == "f"]
            assert numbers
            for name in numbers:
                np.testing.assert_allclose(here[name], there[name], atol=0.02, err_msg=name)
        return
    rows, expected_rows = rows_of(project / output), rows_of(project / "linux" / output)
    assert rows
    for row, expected in zip(rows, expected_rows, strict=True):
        for column, cell in expected.items():
            if column in TOLERANCES and cell:
                assert float(row[column]) == pytest.approx(float(cell), abs=TOLERANCES[column])
            elif column == "video":
                assert Path(row[column]).parts[-2:] == Path(cell).parts[-2:]
            elif column != "cocon_prediction":  # the hash of times that may differ
                assert row[column] == cell


def test_python_loads_a_model(project: Path) -> None:
    code = """
    import cocon, json
    model = cocon.load("results/clips/model")
    print(json.dumps(list(map(str, model.predict("clips/")))))
    """
    assert python(code, project) == [row["label"] for row in rows_of(project / "linux/labels.csv")]


def test_a_pattern_a_damaged_file_and_any_letters(project: Path) -> None:
    (project / "mixed").mkdir()
    shutil.copy(project / "clips/wave/1.mp4", project / "mixed/走る [1].mp4")
    (project / "mixed/empty.mp4").touch()
    printed = run("cocon predict mixed/*.mp4 --model results/clips/model", project, status=3).stdout
    assert "走る [1].mp4" in printed
    assert "empty.mp4" in printed


def test_pages_link_to_their_videos(project: Path) -> None:
    outputs = "--output pages/day.html --output pages/day.eaf --output pages/day.vtt"
    run(f"{COMMANDS['timeline.csv']} {outputs}", project)
    for page in ("day.html", "day.eaf", "day.vtt"):
        assert "../new/day.mp4" in (project / "pages" / page).read_text(encoding="utf-8")
    run(f"{COMMANDS['found.csv']} --output pages/found.html", project)
    assert "../clips/" in (project / "pages/found.html").read_text(encoding="utf-8")


@pytest.mark.parametrize("view", ["rgb", "flow", "mask", "pose"])
def test_a_view_is_extracted_and_extracted_again(project: Path, view: str) -> None:
    """The second run replaces the shard from which it takes the first video."""
    run(f"view-extractors {view} clips/wave/1.mp4 --output shards/{view}.h5", project)
    run(f"view-extractors {view} clips/wave/1.mp4 clips/wave/2.mp4 --output shards/{view}.h5", project)
    assert "2 videos" in run(f"cocon shards verify shards/{view}.h5", project).stdout
    assert not list(project.glob("shards/*.lock"))


def test_training_asks_for_wsl(project: Path) -> None:
    sentence = "on Windows, training needs WSL, which `wsl --install` sets up"
    assert run("cocon run clips/", project, status=2).stderr == f"cocon run: {sentence}\n"
    code = """
    import cocon, json
    try:
        cocon.VideoClassifier().fit("clips/")
    except cocon.errors.CoConError as error:
        print(json.dumps(str(error)))
    """
    assert python(code, project) == sentence


def test_a_lock_keeps_others_out_until_its_process_dies(tmp_path: Path) -> None:
    from cocon.files import file_lock

    code = "import pathlib, cocon.files\nwith cocon.files.file_lock(pathlib.Path('lock')): print(); input()"
    pipe = subprocess.PIPE
    with subprocess.Popen([sys.executable, "-uc", code], cwd=tmp_path, stdin=pipe, stdout=pipe) as holder:
        holder.stdout.readline()
        with pytest.raises(BlockingIOError), file_lock(tmp_path / "lock", blocking=False):
            pass
        holder.kill()
    with file_lock(tmp_path / "lock"):
        assert (tmp_path / "lock").exists()
    assert not (tmp_path / "lock").exists()


def test_a_table_that_a_spreadsheet_has_open_is_refused_before_the_work(project: Path) -> None:
    import _winapi

    (project / "open.csv").touch()
    others_may_read = 1
    handle = _winapi.CreateFile(
        str(project / "open.csv"), _winapi.GENERIC_WRITE, others_may_read, 0, _winapi.OPEN_EXISTING, 0, 0
    )
    said = run(f"{COMMANDS['labels.csv']} --output open.csv", project, status=2).stderr
    _winapi.CloseHandle(handle)
    assert "another program has it open" in said


def test_links_and_hints_suit_the_system() -> None:
    from cocon import system

    assert system.link_to("D:\\my videos\\a.mp4", Path("C:\\pages")) == "file:///D:/my%20videos/a.mp4"
    assert system.command_line(["pip", "install", "av>=17", "C:\\a\\b"]) == 'pip install "av>=17" C:\\a\\b'


def test_a_reader_that_leaves_early_is_no_error(project: Path) -> None:
    command = [sys.executable, "-m", "view_extractors", "backends"]
    pipe = subprocess.PIPE
    with subprocess.Popen(
        command, cwd=project, stdin=subprocess.DEVNULL, stdout=pipe, stderr=pipe
    ) as program:
        program.stdout.close()
        assert program.stderr.read() == b""
    assert program.returncode == 141
