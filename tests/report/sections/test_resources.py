from itertools import chain
from pathlib import Path

from cocon.files import write_text
from cocon.report.inputs import Inputs
from cocon.report.sections import resources
from tests.report.page import shown


def test_jobs_are_summed_by_stage_and_evaluations_under_their_protocol(tmp_path: Path) -> None:
    jobs = {
        "extract mask + pose": ["extract/mask_pose_00000", "extract/mask_pose_00001"],
        "pretrain cpc_sync": ["pretrain/cpc_sync"],
        "features": ["features/cocon_rgb"],
        "linear": ["evaluation/linear_cocon_rgb_split1", "evaluation/linear_cocon_ensemble_split1"],
        "linear_sgd": ["evaluation/linear_sgd_cmc_sync_ensemble_split1"],
        "finetune_dpc": ["evaluation/finetune_dpc_cocon_nce_flow_split2"],
        "my_cocon": ["evaluation/my_cocon_cocon_pose_split1"],
        "relations": ["evaluation/relations_cpc_sync_split1"],
        "frame_size": ["evaluation/frame_size_split1"],
    }
    for name in chain(*jobs.values()):
        write_text(tmp_path / f"benchmarks/{name}.tsv", "s\th:m:s\tmax_rss\n20\t0:00:20\t512.25\n")
    page = shown(resources, Inputs(tmp_path))
    assert page.texts("h3") == ["Time 3 min 40 s in all jobs"]
    assert {stage: int(count) for stage, count, *_ in page.rows()} == {s: len(n) for s, n in jobs.items()}
    assert page.rows()[1] == ["extract mask + pose", "2", "40 s", "20 s", "537 MB"], "the longest stand first"


def test_shards_have_a_size_per_video_with_frames(inputs: Inputs) -> None:
    size = (inputs.results / "shards/rgb/00000.h5").stat().st_size
    _, _, *cells = shown(resources, inputs).all("tbody")[1][0]
    assert [float(cell.get("data-value")) for cell in cells] == [size, size / 24]


def test_splits_with_encoders_of_their_own_count_and_jobs_too_short_to_measure(tmp_path: Path) -> None:
    for folder, seconds in ((tmp_path, 2), (tmp_path / "split2", 3), (tmp_path / "split10", 4)):
        repeats = f"s\th:m:s\tmax_rss\n{seconds - 1}\t0\t-\n{seconds + 1}\t0\tNA\n"
        write_text(folder / "benchmarks/pretrain/stage1_rgb.tsv", repeats)
        write_text(folder / "features/stage1/rgb.h5", "1" * 333_200)
    write_text(tmp_path / "benchmarks/interrupted.tsv", "")
    page = shown(resources, Inputs(tmp_path))
    assert page.rows(0) == [["pretrain stage1, rgb", "3", "9.0 s", "4.0 s", "–"]]
    assert page.rows(1) == [["features", "3", "1 MB", "–"]]
