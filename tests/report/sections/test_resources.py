from pathlib import Path

import pytest

from cocon.files import write_text
from cocon.report.inputs import Inputs
from cocon.report.sections import resources
from tests.report.page import shown


def test_sums_by_stage_and_by_kind(inputs: Inputs) -> None:
    page = shown(resources, inputs)
    assert page.texts("h3")[0] == "Time 5 min 46 s in all jobs"
    assert page.rows() == [
        ["extract mask + pose", "1", "2 min 20 s", "2 min 20 s", "537 MB"],
        ["pretrain cpc_sync", "1", "1 min 30 s", "1 min 30 s", "537 MB"],
        ["extract rgb", "2", "1 min 3 s", "32 s", "537 MB"],
        ["pretrain stage1, rgb", "1", "44 s", "44 s", "537 MB"],
        ["features", "1", "5.0 s", "5.0 s", "537 MB"],
        ["linear", "2", "4.0 s", "3.2 s", "537 MB"],
        ["index", "1", "0.4 s", "0.4 s", "537 MB"],
    ]
    size = (inputs.results / "shards/rgb/00000.h5").stat().st_size
    assert [float(cell.get("data-value")) for cell in page.all("tbody")[1][0][2:]] == [size, size / 24]


@pytest.mark.parametrize(
    ("name", "stage"),
    [
        ("linear_cocon_rgb_split1", "linear"),
        ("linear_sgd_cmc_sync_ensemble_split1", "linear_sgd"),
        ("finetune_dpc_cocon_nce_flow_split2", "finetune_dpc"),
        ("my_cocon_cocon_pose_split1", "my_cocon"),
        ("relations_cpc_sync_split1", "relations"),
        ("frame_size_split1", "frame_size"),
    ],
)
def test_evaluations_are_booked_under_their_protocol(name: str, stage: str) -> None:
    assert resources.stage_of(("evaluation", name)) == stage


def test_splits_with_encoders_of_their_own_count_and_jobs_too_short_to_measure(tmp_path: Path) -> None:
    for folder, seconds in ((tmp_path, 2), (tmp_path / "split2", 3), (tmp_path / "split10", 4)):
        repeats = f"s\th:m:s\tmax_rss\n{seconds - 1}\t0\t-\n{seconds + 1}\t0\tNA\n"
        write_text(folder / "benchmarks/pretrain/stage1_rgb.tsv", repeats)
        write_text(folder / "features/stage1/rgb.h5", "1" * 333_200)
    page = shown(resources, Inputs(tmp_path))
    assert page.rows(0) == [["pretrain stage1, rgb", "3", "9.0 s", "4.0 s", "–"]]
    assert page.rows(1) == [["features", "3", "1 MB", "–"]]
