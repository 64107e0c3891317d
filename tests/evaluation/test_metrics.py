import json

from cocon.evaluation.metrics import Result, Task

TASK = Task("demo", "cocon", "rgb", "retrieval", "1", 3)
RESULT = Result(TASK, 0.5, (0.375, 0.625), 0.9, 72, 0.1, {10: 0.75, 5: 0.625})


def test_row_has_the_documented_keys_and_survives_json() -> None:
    row = json.loads(json.dumps(RESULT.row()))
    assert row == {
        "dataset": "demo",
        "pretraining": "cocon",
        "view": "rgb",
        "protocol": "retrieval",
        "split": "1",
        "top1": 0.5,
        "ci95": [0.375, 0.625],
        "coverage": 0.9,
        "n": 72,
        "chance": 0.1,
        "seed": 3,
        "r5": 0.625,
        "r10": 0.75,
    }
    assert Result.from_row(row) == RESULT
