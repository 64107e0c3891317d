import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import h5py
import numpy as np
import pytest

from cocon.cli import main
from cocon.config.load import dump_settings
from cocon.features.clips.table import read_features, write_features
from cocon.files import read_json, write_json
from cocon.report.build import render
from cocon.report.inputs import Inputs
from cocon.report.sections import feature_space, nearest_classes, setup, sheets
from tests.http_server import serving
from tests.report.conftest import HOSTILE, SETTINGS
from tests.report.page import Node, parsed, shown

SECTIONS = ["headline", "confusion", "sheets", "neighbours", "space", "relations", "alignment", "curves",
            "status", "setup", "resources"]  # fmt: skip
BROWSER = shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
in_browser = pytest.mark.skipif(BROWSER is None, reason="Chromium is not installed")


@pytest.fixture(scope="module")
def html(results: Path) -> str:
    return render(Inputs(results, settings=SETTINGS))


@pytest.fixture(scope="module")
def page(html: str) -> Node:
    return parsed(html)


@pytest.fixture
def copy(results: Path, tmp_path: Path, maps_drawn_once: None) -> Path:
    return shutil.copytree(results, tmp_path / "copy")


def test_every_section_is_there_in_order(page: Node) -> None:
    assert [section.get("id") for section in page.all("section")] == SECTIONS
    assert [link.get("href") for link in page.all("a")] == [f"#{key}" for key in SECTIONS]
    assert not page.all(".missing")
    assert {button.get("data-sort") for button in page.all(".sort")} == {"text", "number"}


def test_nothing_is_fetched(html: str, page: Node) -> None:
    assert not re.search(r"https?:|//[a-z]+\.|@import|\bfetch\(", html)
    for node in page.iter():
        assert node.tag not in ("link", "iframe", "object", "embed", "base")
        assert node.get("src", "data:").startswith("data:")
        assert node.get("href", "#").startswith("#")
    assert all(url.startswith("data:image/") for url in re.findall(r"url\(([^)]*)\)", html))
    policy = page.find(".//meta[@http-equiv='Content-Security-Policy']")
    assert policy.get("content").startswith("default-src 'none'")


def test_hostile_names_are_text(html: str, page: Node) -> None:
    assert HOSTILE in page.texts("bdi")
    assert "<script>alert" not in html
    assert len(page.all("script")) == 1
    assert not [key for node in page.iter() for key in node.attrib if key.startswith("on")]


def test_ids_keep_their_direction_beside_labels_of_another(html: str) -> None:
    """Without isolation, `8_2` beside an Arabic label is shown as `2_8`."""
    assert re.search(r"<h3><bdi>box</bdi> <small><bdi>box/box_s\d+</bdi> · ", html)
    assert re.search(r'aria-label="\u2068box/box_s\d+\u2069, \u2068box\u2069"', html)
    assert "\u2068" not in re.sub(r'="[^"]*"', "", html), "text that is copied has no marks"


def test_an_empty_results_folder_gives_sentences(tmp_path: Path) -> None:
    page = parsed(render(Inputs(tmp_path / "<none>", title="nothing <yet>")))
    assert page.texts("h1") == ["nothing <yet>"]
    assert [section.get("id") for section in page.all("section")] == SECTIONS
    assert all(re.fullmatch(r"[A-Z].+\.", section.texts(".missing")[0]) for section in page.all("section"))


@pytest.mark.parametrize(
    "paths",
    [
        ("manifest.csv", "pretrain/cocon/log.jsonl", "benchmarks/index.tsv", "shards/flow/00000.h5"),
        ("summary.json", "evaluation/cocon/rgb/retrieval_split1.npz", "pretrain/cocon/rgb.safetensors"),
        ("shards/rgb/00000.h5", "evaluation/cocon/rgb/linear_split1.npz", "pretrain/stage1/rgb.log.jsonl"),
    ],
)
def test_damaged_files_cost_their_part_only(paths: tuple[str, ...], copy: Path) -> None:
    for path in paths:
        (copy / path).write_bytes((copy / path).read_bytes()[:17])
    page = parsed(render(Inputs(copy, settings=SETTINGS)))
    assert [section.get("id") for section in page.all("section")] == SECTIONS
    assert page.all(".missing")
    assert page.all(".queries")


def with_sentences(results: Path) -> dict[str, Node]:
    page = parsed(render(Inputs(results, settings=SETTINGS)))
    assert [section.get("id") for section in page.all("section")] == SECTIONS
    return {section.get("id"): section for section in page.all("section") if section.all(".missing")}


def test_an_evaluation_without_retrieval_says_so_once(copy: Path) -> None:
    inputs = Inputs(copy, settings=SETTINGS)
    inputs.summary.results[:] = [row for row in inputs.summary.results if row.task.protocol != "retrieval"]
    page = parsed(render(inputs))
    assert page.texts(".missing") == ["Retrieval is not among the protocols of this evaluation."]
    assert not page.all(".queries")


def test_damaged_frames_in_a_shard_that_opens_cost_their_pictures(copy: Path) -> None:
    with h5py.File(copy / "shards/rgb/00000.h5") as shard:
        start, size = shard["frames/data"].id.get_offset(), len(shard["frames/data"])
    with (copy / "shards/rgb/00000.h5").open("r+b") as file:
        file.seek(start)
        file.write(bytes(size))
    sections = with_sentences(copy)
    assert list(sections) == ["sheets", "neighbours", "alignment"]
    assert sections["alignment"].texts("strong") == ["flow", "mask", "pose"] * 3


def test_a_damaged_checkpoint_an_absurd_figure_and_a_dead_link_are_named(copy: Path) -> None:
    (copy / "pretrain/cocon/flow.safetensors").write_bytes(b"\xff" * 64)
    (copy / "features/cocon/gone.h5").symlink_to(copy / "nowhere")
    summary = read_json(copy / "summary.json")
    summary["rows"][0]["ci95"] = [0, 1e200]
    write_json(copy / "summary.json", summary)
    said = {name: section.texts(".missing")[0] for name, section in with_sentences(copy).items()}
    assert list(said) == ["headline", "alignment", "setup", "resources"]
    assert "summary.json" in said["headline"]
    assert "flow.safetensors" in said["setup"]
    assert "gone.h5" in said["resources"]


def test_a_missing_package_is_no_damage(inputs: Inputs, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "sklearn.manifold", None)
    with pytest.raises(ImportError):
        shown(feature_space, inputs)


def test_a_view_without_features_costs_itself_only(copy: Path) -> None:
    for name in ("cocon/flow", "cocon/mask", "random/rgb"):
        (copy / f"features/{name}.h5").unlink()
    inputs = Inputs(copy, settings=SETTINGS)
    classes, space = shown(nearest_classes, inputs), shown(feature_space, inputs)
    assert classes.all("thead")[1].texts("th") == ["class", "shared", "rgb", "pose"]
    assert space.texts("strong") == ["rgb", "pose", "ensemble"] * 2
    assert space.texts(".row") == ["cocon"] * 3
    assert len(classes.all(".missing")) == len(space.all(".missing")) == 2


def test_a_collapsed_encoder_has_a_sentence_in_place_of_a_map(copy: Path) -> None:
    for path in copy.glob("features/*/rgb.h5"):
        features = read_features(path)
        features.encoder[:] = 1 + 1e-8 * np.random.default_rng(0).normal(size=features.encoder.shape)
        write_features(path, features)
    html = render(Inputs(copy, settings=SETTINGS))
    assert "All 8 test videos have the same features in rgb" in html
    assert "separation 0.500, random 0.500" in html
    assert "All classes have the same features in rgb" in html
    assert html.count(">0 of 4</td>") == 3
    assert not re.search(r"\bnan\b", html)


def test_what_macos_puts_beside_files_is_passed_over(copy: Path) -> None:
    before = render(Inputs(copy, settings=SETTINGS))
    for path in list(copy.rglob("*")):
        path.with_name(f"._{path.name}").write_bytes(b"\0\5\x16\7\xff")
    after = render(Inputs(copy, settings=SETTINGS))
    written = r"<dt>Report written</dt><dd>[^<]*"
    assert re.sub(written, "", after) == re.sub(written, "", before)


def test_shards_of_another_list_are_not_shown(results: Path, copy: Path) -> None:
    with (copy / "manifest.csv").open("a") as manifest:
        manifest.write("walk/new,new.mp4,walk,train,s10\n")
    assert "1 in no shard (first: 'walk/new')" in shown(setup, Inputs(copy)).texts(".missing")[0]
    assert not shown(sheets, Inputs(copy)).all(".sheet")
    assert not shown(setup, Inputs(results, shard_count=1)).all(".missing")
    assert "00001.h5" in shown(setup, Inputs(results, shard_count=2)).texts(".missing")[0]


def test_the_command_writes_what_is_asked_for(
    results: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    output = tmp_path / "deep" / "report.html"
    command = ["report", "--results", str(results), "--output", str(output), "--title", "no \udcff UTF-8"]
    options = ["--views", "flow", "--pretraining", "random", "--settings", dump_settings(SETTINGS)]
    assert main([*command, *options]) == 0
    page = parsed(output.read_text(encoding="utf-8"))
    assert page.texts("h1") == ["no ? UTF-8"]
    assert {name.text for name in page.all(".strip-name")} == {"flow", None}
    assert page.texts(".row")[-1] == "random"
    assert page.texts("summary")[-2].startswith("Recipe small 2 settings")
    assert str(output) in capsys.readouterr().err
    assert list(output.parent.glob("[!.]*")) == [output]
    assert main(["report", "--results", str(tmp_path / "none")]) == 2
    assert "no folder" in capsys.readouterr().err


def browse(html: str, folder: Path) -> tuple[str, str, set[str]]:
    """The document after its script ran in Chromium, the console's messages, and what else was asked for."""
    page = folder / "page.html"
    page.write_text(html, encoding="utf-8")
    done = subprocess.run(
        [BROWSER, "--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run",
         "--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
         f"--user-data-dir={folder / 'profile'}", f"--log-net-log={folder / 'net.json'}",
         "--enable-logging=stderr", "--virtual-time-budget=2000", "--dump-dom", page.as_uri()],
        capture_output=True, text=True, timeout=300, check=True,
    )  # fmt: skip
    events = json.loads((folder / "net.json").read_text())["events"]
    started = [event["params"] for event in events if "initiator" in event.get("params", {})]
    # Chromium itself looks for updates, in vain; such a request has no page that it comes from.
    asked = {params["url"] for params in started if params["initiator"] != "not an origin"}
    console = "\n".join(line for line in done.stderr.splitlines() if "CONSOLE" in line)
    return done.stdout, console, {url for url in asked if not url.startswith("data:")} - {page.as_uri()}


@in_browser
def test_the_script_runs_under_its_policy_and_asks_for_nothing(html: str, tmp_path: Path) -> None:
    document, console, asked = browse(html, tmp_path)
    assert console == ""
    assert asked == set()
    assert 'class="tabs live"' in document
    assert 'id="confusion-2" aria-labelledby="confusion-tab-2" hidden' in document


@in_browser
def test_a_request_would_be_noticed(tmp_path: Path) -> None:
    with serving() as server:
        url = server.add("/picture.png", b"")
        _, _, asked = browse(f'<img src="{url}">', tmp_path)
    assert asked == {url}


def clicked(html: str, clicks: str, folder: Path) -> str:
    """The document after ``clicks``, a script of the test's own."""
    unlocked = re.sub(r'<meta http-equiv="Content-Security-Policy"[^>]*>', "", html)
    document, console, asked = browse(
        unlocked.replace("</body>", f"<script>{clicks}</script></body>"), folder
    )
    assert console == ""
    assert asked == set()
    return document


@in_browser
def test_clicks_sort_enlarge_and_change_tabs(html: str, tmp_path: Path) -> None:
    document = clicked(
        html,
        """
        document.querySelectorAll(".matrix-split .sort")[2].click();
        document.querySelectorAll(".shot")[2].click();
        document.querySelector("#enlarged [data-step='1']").click();
        document.getElementById("confusion-tab-2").click();
        """,
        tmp_path,
    )
    table = document[document.index('<div class="split matrix-split">') :].partition("</table>")[0]
    column = [float(v) for v in re.findall(r'<th scope="row"[^>]*>.*?data-value="([\d.]+)"', table, re.S)]
    assert len(set(column)) > 1
    assert column == sorted(column, reverse=True)
    assert 'aria-sort="descending"' in table
    dialog = document[document.index('<dialog id="enlarged"') :]
    assert re.match(r"<dialog[^>]* open", dialog)
    assert dialog[: dialog.index("</dialog>")].count("<img") == 4
    assert "\u2068box/box_s04\u2069 · frame 4" in dialog
    assert re.search(r'id="confusion-1"[^>]* hidden', document)
    assert not re.search(r'id="confusion-2"[^>]* hidden', document)


@in_browser
def test_a_class_of_the_maps_is_lit_and_a_drawing_enlarged(html: str, tmp_path: Path) -> None:
    document = clicked(
        html,
        """
        document.querySelector(".choice[data-class='jump']").click();
        document.querySelector(".heatmaps .enlarge").click();
        """,
        tmp_path,
    )
    faint = re.findall(r'<path class="cloud class-\d faint" data-class="(\w+)"', document)
    assert sorted(set(faint)) == ["box", "walk", "wave"]
    assert len(faint) == 3 * 5
    assert re.findall(r'data-class="(\w+)" aria-pressed="true"', document) == ["jump"]
    dialog = document[document.index('<dialog id="enlarged"') :]
    dialog = dialog[: dialog.index("</dialog>")]
    assert re.match(r'<dialog[^>]* class="single"', dialog)
    assert '<svg class="heatmap"' in dialog
    assert "Cosines of blocks, rgb: rows box/box_s04, columns box/box_s05" in dialog
