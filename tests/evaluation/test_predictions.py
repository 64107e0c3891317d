"""The CSV file of the test clips and their predictions."""

from dataclasses import replace
from pathlib import Path

from cocon.evaluation.predictions import write_predictions
from tests.evaluation.test_by_class import TESTED, summarise


def test_the_rows_give_the_accuracy_and_go_with_it(tmp_path: Path) -> None:
    table = tmp_path / "predictions.csv"
    summarise(tmp_path, "folder", "--metrics", tmp_path / "linear.json", "--predictions", table)
    header, *rows = table.read_text().splitlines()
    assert header == "split,id,path,true_label,label,score,correct"
    assert len(rows) == 20
    wrong = [row for row in rows if row.endswith(",0")]
    assert wrong == ["1,test1,test1,fall,normal,0.7500,0", "1,test2,test2,normal,fall,0.6500,0"]

    summarise(tmp_path, "folder", "--no-accuracy", "Nothing is tested.", "--predictions", table)
    assert table.read_text().splitlines() == [header]


def test_a_label_is_no_formula(tmp_path: Path) -> None:
    write_predictions(tmp_path / "predictions.csv", [replace(TESTED, classes=("=1+1", "走る"))], [])
    assert ",'=1+1,走る," in (tmp_path / "predictions.csv").read_text("utf-8-sig")
