from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from safetensors.numpy import save_file

from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.intervals import wilson_interval
from cocon.evaluation.metrics import Result, Task
from cocon.evaluation.paper import figures_beside
from cocon.evaluation.scores import ClassScores, write_result
from cocon.evaluation.summary import means_over_splits, read_summary, seen_sentence
from cocon.evaluation.text_table import format_tables
from cocon.files import read_json, write_text
from tests.evaluation.conftest import run, write_rows
from tests.tables import read_csv


def _result(pretraining: str, view: str, protocol: str, top1: float, split: str = "1") -> Result:
    recall = {5: 0.9, 10: 0.95} if protocol == "retrieval" else {}
    task = Task("demo", pretraining, view, protocol, split, 0)
    return Result(task, top1, (top1 - 0.1, top1 + 0.1), 0.975, 78, 0.1, recall)


SUMMARY = Path("summary.json")
RESULTS = [
    _result("cocon", "ensemble", "linear", 0.875),
    _result("cocon", "rgb", "linear", 0.5),
    _result("random", "rgb", "linear", 0.25),
    _result("cocon", "rgb", "retrieval", 0.375),
]


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def summarise(*more: object, results: list[Result] = RESULTS) -> int:
    files = write_rows(Path(), results)
    return run("summary", "--output", SUMMARY, "--csv", "summary.csv", "--metrics", *files, *more)


def printed(capsys: pytest.CaptureFixture[str], *more: object, results: list[Result] = RESULTS) -> str:
    """What the command prints, and ``--show`` prints again."""
    assert summarise(*more, results=results) == 0
    text = capsys.readouterr().out
    assert run("summary", "--show", SUMMARY) == 0
    assert capsys.readouterr().out == text
    return text


def test_summary_has_the_rows_of_all_files_in_order() -> None:
    assert summarise() == 0
    document = read_json(SUMMARY)
    assert list(document) == ["rows", "means"]
    ordered = [(row["protocol"], row["pretraining"], row["view"]) for row in document["rows"]]
    assert ordered == [
        ("linear", "random", "rgb"),
        ("linear", "cocon", "rgb"),
        ("linear", "cocon", "ensemble"),
        ("retrieval", "cocon", "rgb"),
    ]
    keys = ["dataset", "pretraining", "view", "protocol", "split", "top1", "ci95", "coverage", "n"]
    assert list(document["rows"][0]) == [*keys, "chance", "seed"]
    assert list(document["rows"][3]) == [*keys, "chance", "seed", "r5", "r10"]
    rows = read_csv(Path("summary.csv"))
    assert ",".join(rows[0]) == (
        "dataset,pretraining,view,protocol,split,top1,ci95_low,ci95_high,coverage,n,chance,seed,r5,r10"
    )
    assert (rows[0]["top1"], rows[0]["ci95_low"], rows[0]["r5"]) == ("0.25", "0.15", "")
    assert (rows[3]["ci95_high"], rows[3]["r10"]) == ("0.475", "0.95")


def test_table_is_aligned_and_in_per_cent(capsys: pytest.CaptureFixture[str]) -> None:
    linear, retrieval, result = printed(capsys).split("\n\n")
    assert linear.splitlines() == [
        "demo: Linear probe, top-1, % (split 1; 78 test videos; 95 % intervals)",
        "view      random (untrained)          cocon",
        "-------------------------------------------",
        "rgb            25.0 [15, 35]  50.0 [40, 60]",
        "ensemble          -           87.5 [78, 98]",
        "chance         10.0           10.0",
        "98 % of the listed test videos could be evaluated.",
    ]
    assert retrieval.splitlines()[0].startswith("demo: Retrieval, R@1, %")
    assert result.splitlines() == [
        "Linear probe, top-1, all views, pretraining cocon: 87.5 % (95 % interval 77.5 to 97.5)",
        "Baselines: chance 10.0",
        "Pretraining, which needs no labels, took the accuracy of rgb alone from 25.0 to 50.0 %.",
    ]


def test_means_over_splits_have_the_deviation_of_a_sample() -> None:
    two = [_result("cocon", "rgb", "linear", 0.5), _result("cocon", "rgb", "linear", 0.6, split="2")]
    both, one = means_over_splits([*two, _result("random", "rgb", "linear", 0.2)])
    assert (both["pretraining"], both["splits"]) == ("cocon", ["1", "2"])
    assert (both["top1"], both["sd"]) == pytest.approx((0.55, 0.05 * 2**0.5))
    assert (one["pretraining"], one["splits"], one["top1"], one["sd"]) == ("random", ["1"], 0.2, None)
    assert "mean of splits 1, 2" in format_tables(two)
    assert "55.0 ±7.1" in format_tables(two)  # sqrt(2) * 5


@pytest.mark.parametrize("splits", ["111", "123"], ids=["one split", "a split per person"])
def test_the_interval_is_of_the_manifests_groups(splits: str, capsys: pytest.CaptureFixture[str]) -> None:
    """Two persons are right and one is wrong. The stored scores know no groups, like those of 0.13."""
    videos = [
        Video(f"{person}{n}", Path("x"), "ab"[n % 2], person, {split: "test"})
        for person, split in zip("efg", splits, strict=True)
        for n in range(30)
    ]
    write_manifest(Path("manifest.csv"), videos)
    for split in set(splits):
        tested = [video for video in videos if split in video.splits]
        labels_N = np.arange(len(tested)) % 2
        predicted_N = labels_N ^ np.array([video.group == "g" for video in tested])
        task = Task("demo", "cocon", "rgb", "linear", split)
        ids = [video.id for video in tested]
        scores = ClassScores(task, ids, ("a", "b"), labels_N, np.eye(2)[predicted_N], len(ids), 0.5)
        write_result(scores, Path(f"linear{split}.json"), groups={})
    files = ["--metrics", *Path().glob("linear*.json"), "--output", SUMMARY, "--csv", "summary.csv"]
    assert run("summary", *files, "--manifest", "manifest.csv") == 0
    assert "66.7 % (95 % interval 20.8 to 93.9, from 3 groups)" in capsys.readouterr().out
    assert list(read_csv(Path("summary.csv"))[0])[-1] == "groups"
    accuracy = read_summary(SUMMARY).headline().accuracy
    assert (accuracy.low, accuracy.high) == pytest.approx(wilson_interval(2, 3))


@pytest.mark.parametrize(("groups", "warning"), [(1, "only one group"), (2, "only two groups"), (3, "")])
def test_one_or_two_groups_tell_nothing(
    groups: int, warning: str, capsys: pytest.CaptureFixture[str]
) -> None:
    words = " ".join(printed(capsys, results=[replace(RESULTS[0], groups=groups)]).split())
    assert (f"{warning}, so the result says little about new groups" in words) == bool(warning)


def test_a_plugins_encoder_need_not_be_loaded_and_may_be_pretrained(
    capsys: pytest.CaptureFixture[str],
) -> None:
    setting = (
        "{kind: folder, pretrained_on: folder, layers: [1, 1, 1, 1], pixels: 32, views: 1, encoder: own}"
    )
    words = " ".join(printed(capsys, "--setting", setting).split())
    assert '"Untrained" is the encoder own as its plugin builds it, with any pretrained weights' in words


def test_coverage_of_a_row_is_a_range() -> None:
    results = [_result("cocon", view, "linear", 0.5) for view in ("rgb", "flow")]
    text = format_tables([results[0], replace(results[1], coverage=0.5)])
    assert text.splitlines()[-1].startswith("50-98 % of the listed test videos")


def test_mistakes_get_a_sentence(capsys: pytest.CaptureFixture[str]) -> None:
    assert summarise(results=RESULTS + RESULTS[:1]) == 2
    assert "0.json and 4.json contain the same row" in capsys.readouterr().err
    assert run("summary", "--metrics", "0.json") == 2
    assert "give --output and --csv" in capsys.readouterr().err
    assert run("summary", "--show", "none.json") == 2
    assert "there is no summary none.json" in capsys.readouterr().err
    assert summarise("--setting", '{"pixel": 3}') == 2
    assert "did you mean 'pixels'" in capsys.readouterr().err


@pytest.mark.parametrize(
    "content", [b"", b"[]", b"\xff\xfe", b'{"rows": [{"top1": NaN}]}', b'{"rows": [1]}', b'{"top1": 1}']
)
def test_another_file_gets_a_sentence(content: bytes, capsys: pytest.CaptureFixture[str]) -> None:
    Path("other.json").write_bytes(content)
    assert summarise("other.json") == run("summary", "--show", "other.json") == 2
    said = capsys.readouterr().err
    assert "other.json is not a file of metrics" in said
    assert "other.json is not a summary" in said
    assert not SUMMARY.exists()


def test_splits_are_counted_as_people_do() -> None:
    assert summarise(results=[_result("cocon", "rgb", "linear", 0.5, str(n)) for n in range(10, 0, -1)]) == 0
    found = read_summary(SUMMARY).results
    assert [result.task.split for result in found] == [str(split) for split in range(1, 11)]
    assert "mean of splits 1 to 10; 78 test videos" in format_tables(found)
    fewer = [replace(result, n=70 + number) for number, result in enumerate(found)]
    assert "mean of splits 1 to 10; 70-79 test videos" in format_tables(fewer)
    assert "mean of splits 1, 2, 4;" in format_tables([found[n] for n in (3, 0, 1)])


def test_what_pretraining_has_seen_is_said(capsys: pytest.CaptureFixture[str]) -> None:
    said = "test videos, without their labels (transductive): 30 of 60 of split 2, 1 of 1,000 of split 3."
    assert said in " ".join(printed(capsys, "--seen", '{"2": [30, 60], "3": [1, 1000]}').split())
    assert read_json(SUMMARY)["seen"] == {"2": [30, 60], "3": [1, 1000]}
    assert seen_sentence({"2": (6, 6), "1": (3, 9)}).endswith(": all of split 2, 3 of 9 of split 1.")
    ten = {str(split): (6, 6) for split in (10, *range(1, 10))}
    assert seen_sentence(ten).endswith(": all of splits 1 to 10.")


@pytest.mark.parametrize(
    ("pretraining", "seen", "table", "result"),
    [
        ("cocon", "{}", "mean of splits 1, 2, 3", "50.0"),
        ("cocon", "{2: [50, 78], 3: [50, 78]}", "split 1", "30.0"),
        ("cocon", "{1: [50, 78]}", "mean of splits 2, 3", "60.0"),
        ("cocon", "{1: [78, 78], 2: [78, 78], 3: [78, 78]}", "mean of splits 1, 2, 3", "50.0"),
        ("random", "{2: [50, 78], 3: [50, 78]}", "mean of splits 1, 2, 3", "50.0"),
    ],
)
def test_splits_that_pretraining_has_seen_are_not_averaged_with_others(
    pretraining: str, seen: str, table: str, result: str, capsys: pytest.CaptureFixture[str]
) -> None:
    by_split = {"1": 0.3, "2": 0.5, "3": 0.7}
    results = [_result(pretraining, "rgb", "linear", top1, split) for split, top1 in by_split.items()]
    words = " ".join(printed(capsys, "--seen", seen, results=results).split())
    assert f"({table};" in words
    name = ", the paper's convention" if "78, 78" in seen else ""
    assert f"pretraining {pretraining}{name}: {result} %" in words
    means = [100 * row["top1"] for row in read_json(SUMMARY)["means"]]
    assert means == ([] if name else [pytest.approx(float(result))])
    if pretraining == "cocon" and seen != "{}":
        assert read_json(SUMMARY)["paper_convention"][0]["top1"] == pytest.approx(0.5)
        assert [bool(row["seen"]) for row in read_csv(Path("summary.csv"))] == [
            f"{n}:" in seen for n in "123"
        ]
    assert ("Their mean (the paper's convention) is 50.0 %" in words) == (result != "50.0")
    assert ("summary.csv has all splits" in words) == (result != "50.0")
    assert len(read_csv(Path("summary.csv"))) == 3


def test_fine_tuning_leads_where_the_paper_has_the_same_experiment(
    capsys: pytest.CaptureFixture[str],
) -> None:
    untrained = _result("random", "rgb", "finetune", 0.2)
    tuned = [_result("cocon", "rgb", "finetune", 0.37), _result("cocon", "ensemble", "finetune", 0.51)]
    setting = "{kind: hmdb51, pretrained_on: ucf101, layers: [2, 2, 2, 2], pixels: 128, views: 4}"
    assert (
        "Fine-tuning, top-1, all views, pretraining cocon: 51.0 % (95 % interval 41.0 to 61.0)\n"
        "Beside the paper: rgb here 37.0, rgb published 38.4, all views here 51.0, all views published 52.0\n"
    ) in printed(capsys, "--setting", setting, results=[*RESULTS, untrained, *tuned])
    probe = "Linear probe, top-1, all views, pretraining cocon: 87.5 %"
    assert probe in printed(capsys, "--setting", setting, results=[*RESULTS, untrained])
    assert probe in printed(capsys, "--setting", setting.replace("128", "44"), results=[*RESULTS, *tuned])


def test_a_training_that_taught_little_is_named(capsys: pytest.CaptureFixture[str]) -> None:
    finding = "L_cmc ends at 4.00, where chance is 4.16"
    for folder in ("pretrain/cocon", "split2/pretrain/cocon"):
        write_text(Path(folder, "log.jsonl"), f'{{"epoch": 1}}\n{{"epoch": 2, "findings": ["{finding}"]}}\n')
    write_text(Path("split3/pretrain/cocon/log.jsonl"), '{"epoch": 1, "fin')  # cut off, and passed over
    assert printed(capsys, "--encoders", "pretrain").count(f"cocon: {finding}") == 1


def test_published_figures_stand_beside_ours(capsys: pytest.CaptureFixture[str]) -> None:
    tuned = [_result("cocon", "ensemble", "finetune", 0.68 + n / 50, str(n)) for n in (1, 2, 3)]
    setting = "{kind: ucf101, pretrained_on: ucf101, layers: [2, 2, 2, 2], pixels: 128, views: 4}"
    assert "82.4  72.0 ± 2.0  1, 2, 3      98 %" in printed(capsys, "--setting", setting, results=tuned)
    assert [row["published"] for row in read_json(SUMMARY)["published"]] == [0.824]
    assert run("summary", "--paper", SUMMARY, "--output", "paper.json", "--csv", "paper.csv") == 0
    assert "another method" in capsys.readouterr().out
    rows = read_csv(Path("paper.csv"))
    # Every figure once: DPC has none on HMDB51 from UCF101, and two are of the ablation.
    assert len(rows) == len(read_json(Path("paper.json"))["cells"]) == 12 + 11 + 2
    assert [row["published"] for row in rows if row["ours"]] == ["0.824"]


@pytest.mark.parametrize(
    ("pretraining", "keys", "scope"),
    [
        ("cocon", "kind: hmdb51, pretrained_on: hmdb51", []),
        ("cocon", "kind: folder, pretrained_on: folder", []),
        ("random", "kind: hmdb51, pretrained_on: ucf101", []),
        (
            "cocon",
            "kind: hmdb51, pretrained_on: ucf101, is_part: true",
            ["Only some chosen classes of HMDB51 are tested.", "The encoders were pretrained on UCF101."],
        ),
    ],
)
def test_the_scope_names_chosen_classes_and_another_source(
    pretraining: str, keys: str, scope: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    setting = f"{{{keys}, layers: [2, 2, 2, 2], pixels: 128, views: 4}}"
    printed(capsys, "--setting", setting, results=[_result(pretraining, "ensemble", "finetune", 0.7, "1")])
    assert read_summary(SUMMARY).scope == scope


def test_a_part_gets_no_published_figures_and_other_classes_a_note(
    capsys: pytest.CaptureFixture[str],
) -> None:
    tuned = [_result("cocon", "ensemble", "finetune", 0.7, "1")]
    setting = (
        "kind: ucf101, pretrained_on: ucf101, layers: [2, 2, 2, 2], pixels: 128, views: 4, other_classes: 10"
    )
    assert "82.4" not in printed(capsys, "--setting", f"{{{setting}, is_part: true}}", results=tuned)
    assert read_json(SUMMARY)["published"] == []
    assert figures_beside("ucf101", "retrieval", read_summary(SUMMARY).setting) == []

    note = "Published figures are of the 101 classes of UCF101"
    assert note in printed(capsys, "--setting", f"{{{setting}}}", results=tuned)
    assert note in read_json(SUMMARY)["published"][0]["warning"]
    figures = figures_beside("ucf101", "retrieval", read_summary(SUMMARY).setting)
    assert {figure.note for figure in figures} == {"of 101 classes, not of these 10"}


def test_the_papers_table_keeps_differences_and_seen_test_videos(capsys: pytest.CaptureFixture[str]) -> None:
    splits = {"1": 0.5, "2": 0.7}.items()
    tuned = [_result(name, "rgb", "finetune", top1, n) for name in ("random", "cocon") for n, top1 in splits]
    setting = "kind: ucf101, pretrained_on: ucf101, layers: [2, 2, 2, 2], pixels: 128, views: 4"
    differences = "differences: ['a: 1 (paper: 2)', 'b: 3 (paper: 4)']"
    printed(capsys, "--setting", f"{{{setting}, {differences}}}", "--seen", "{2: [30, 60]}", results=tuned)
    assert run("summary", "--paper", SUMMARY, "--output", "paper.json", "--csv", "paper.csv") == 0
    output = capsys.readouterr().out
    assert "differences from the paper:\n  a: 1 (paper: 2)\n  b: 3 (paper: 4)\n" in output
    assert "the paper's convention: the mean of all splits" in output
    untrained, cocon = (row for row in read_csv(Path("paper.csv")) if row["ours"])
    assert cocon["differences"] == "a: 1 (paper: 2); b: 3 (paper: 4)"
    assert (cocon["ours"], cocon["splits"], cocon["paper_convention"]) == ("0.5", "1", "0.6")
    assert (untrained["ours"], untrained["splits"], untrained["paper_convention"]) == ("0.6", "1 2", "")

    printed(capsys, "--setting", f"{{{setting}}}", results=tuned)
    assert {row["differences"] for row in read_json(SUMMARY)["published"]} == {"not recorded"}


def test_the_weights_of_an_ensemble_are_mean_shares_over_the_splits() -> None:
    def fused(split: str, *views: str) -> Result:
        weights = dict.fromkeys(views, 2.0)
        return replace(_result("cocon", "ensemble", "linear", 0.875, split), weights=weights)

    views = [_result("cocon", view, "linear", 0.5) for view in ("rgb", "flow", "mask")]
    lines = format_tables([*views, fused("1", "rgb"), fused("2", "rgb", "flow")]).splitlines()
    assert "weights in cocon: rgb 0.75, flow 0.25, mask 0.00" in lines
    assert Result.from_row(fused("1", "rgb").row()) == fused("1", "rgb")


@pytest.mark.parametrize("trained", [["cocon"], ["stage1", "cpc", "cmc_sync", "cocon"]])
def test_our_figures_and_published_ones_stand_apart_in_100_columns(
    trained: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    ours = dict.fromkeys(("rgb", "flow", "mask", "pose"), 0.3)
    frozen = {"skeleton": 0.6, "xclip": 0.7, "dinov2": 0.55}
    joined = {"ensemble_trained": 0.5, "ensemble_local": 0.65, "ensemble_published": 0.75, "ensemble": 0.8}
    results = [_result("random", view, "linear", 0.25) for view in (*ours, "ensemble")]
    results += [_result(p, v, "linear", x) for p in trained for v, x in (ours | frozen | joined).items()]
    text = printed(capsys, results=[replace(r, mean_class=0.2, weights=ours | frozen) for r in results])
    assert max(map(len, text.splitlines())) <= 100
    words = " ".join(text.split())
    assert text.count("\nview ") == 1
    assert "ensemble_trained 25.0 [15, 35] 50.0 [40, 60]" in words
    assert "Pretrained models dinov2 - 55.0" in words
    assert "All views together ensemble - 80.0" in words
    assert "All views together ensemble - 20.0" in words.partition("mean per class:")[2]
    assert "labels of Kinetics-400" in words
    assert words.endswith(
        "By origin: CoCon's encoders alone 50.0, keypoint statistics alone 60.0, without pretrained models "
        "65.0, pretrained models alone 75.0 Baselines: untrained encoders alone 25.0, "
        "most frequent class 10.0 "
        "Pretraining, which needs no labels, took the accuracy of rgb alone from 25.0 to 30.0 %, of flow "
        "alone from 25.0 to 30.0 %, of mask alone from 25.0 to 30.0 %, of pose alone from 25.0 to 30.0 %."
    )


FIVE = ["random", "cpc", "cocon", "cocon_centred", "cmc_sync"]


def of_unequal_classes(pretrainings: list[str], splits: str = "1") -> list[Result]:
    results = [
        replace(_result(name, view, "finetune", top1 + place / 100, split), mean_class=top1 - 0.05)
        for place, name in enumerate(pretrainings)
        for view, top1 in {"rgb": 0.3, "flow": 0.5, "ensemble": 0.6}.items()
        for split in splits
    ]
    return [replace(row, weights={"rgb": 1, "flow": 3}) if row.top1 >= 0.6 else row for row in results]


@pytest.mark.parametrize("width", [80, 120])
@pytest.mark.parametrize("splits", ["1", "123"])
@pytest.mark.parametrize("count", [3, 5])
def test_pretrainings_stand_side_by_side_within_the_terminal(
    count: int, splits: str, width: int, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", str(width))
    setting = "{kind: ucf101, pretrained_on: ucf101, layers: [2, 2, 2, 2], pixels: 128, views: 2}"
    lines = printed(capsys, "--setting", setting, results=of_unequal_classes(FIVE[:count], splits)).split(
        "\n"
    )
    assert max(len(line) for line in lines if "authors' code" not in line) <= width
    heads = [line.replace("(untrained)", "").split() for line in lines if line.startswith("view ")]
    assert heads == [["view", *FIVE[:count]]]
    assert sum(" model " in f" {line}" for line in lines) == 1, "the published figures are in one block"


def test_further_figures_stand_below_the_accuracies_that_they_do_not_fit_beside() -> None:
    results = of_unequal_classes(FIVE)
    assert format_tables(results, 80).splitlines()[1:-1] == [
        "view                   random       cpc     cocon  cocon_centred  cmc_sync",
        "--------------------------------------------------------------------------",
        "rgb                      30.0      31.0      32.0           33.0      34.0",
        "flow                     50.0      51.0      52.0           53.0      54.0",
        "ensemble                 60.0      61.0      62.0           63.0      64.0",
        "most frequent class      10.0      10.0      10.0           10.0      10.0",
        "spread:",
        "rgb                  [20, 40]  [21, 41]  [22, 42]       [23, 43]  [24, 44]",
        "flow                 [40, 60]  [41, 61]  [42, 62]       [43, 63]  [44, 64]",
        "ensemble             [50, 70]  [51, 71]  [52, 72]       [53, 73]  [54, 74]",
        "mean per class:",
        "rgb                      25.0      25.0      25.0           25.0      25.0",
        "flow                     45.0      45.0      45.0           45.0      45.0",
        "ensemble                 55.0      55.0      55.0           55.0      55.0",
        "weights in cpc, cocon, cocon_centred, cmc_sync: rgb 0.25, flow 0.75",
    ]
    results[-1] = replace(results[-1], weights={"rgb": 1, "flow": 1})
    assert "cocon_centred: rgb 0.25, flow 0.75\nweights in cmc_sync: rgb 0.50, flow 0.50" in format_tables(
        results
    )
    heads = [line.split()[1:] for line in format_tables(results, 50).splitlines() if line.startswith("view")]
    assert heads == [FIVE[:3], FIVE[3:]]


def test_an_interval_ends_at_100(capsys: pytest.CaptureFixture[str]) -> None:
    perfect = replace(_result("cocon", "rgb", "linear", 1.0), ci95=(0.342, 1.0))
    text = printed(capsys, results=[perfect])
    assert "100.0 [34, 100]" in text
    assert "95 % interval 34.2 to 100.0" in text


def test_an_encoder_that_began_with_labels_is_named(capsys: pytest.CaptureFixture[str]) -> None:
    Path("pretrain/cocon").mkdir(parents=True)
    for network, named in (("{}", False), ('{"weights": "kinetics400"}', True)):
        save_file({}, "pretrain/cocon/rgb.safetensors", {"cocon": f'{{"network": {network}}}'})
        assert ("trained with the labels of" in printed(capsys, "--encoders", "pretrain")) == named


def test_a_checkpoint_is_noted_and_is_never_the_headline(capsys: pytest.CaptureFixture[str]) -> None:
    results = [
        _result("random", "rgb", "linear", 0.25),
        _result("dpc", "rgb", "linear", 0.5),
        _result("cocon", "rgb", "finetune", 0.75),
    ]
    text = printed(capsys, "--imported", "imported/dpc/rgb.safetensors", results=results)
    assert "rgb, pretraining random: 25.0 %" in text
    assert "dpc was trained elsewhere, and may have seen the test videos." in text
