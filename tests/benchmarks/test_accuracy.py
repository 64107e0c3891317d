import json
from pathlib import Path

import av
import numpy as np
import pytest
import yaml

from benchmarks.accuracy import main


@pytest.mark.usefixtures("warm_python")
@pytest.mark.thorough
def test_it_prints_the_table_of_a_set(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    (folder := tmp_path / "colours").mkdir()
    rows = ["video,label,split"]
    for number in range(6):
        picture_HWC = np.zeros((48, 64, 3), np.uint8)
        picture_HWC[:, :, number % 2] = 200 + number
        with av.open(folder / f"{number}.mp4", "w") as container:
            stream = container.add_stream("mpeg4", 10, width=64, height=48)
            for frame in (*[av.VideoFrame.from_ndarray(picture_HWC) for _ in range(4)], None):
                container.mux(stream.encode(frame))
        rows.append(f"{number}.mp4,{('red', 'green')[number % 2]},{'train' if number < 4 else 'test'}")
    (folder / "table.csv").write_text("\n".join(rows))
    settings = {
        "datasets": {"colours": {"shards": 1, "published_models": [], "views": ["rgb", "flow"]}},
        "recipes": {"small": {"evaluation": {"pretrainings": ["random"], "protocols": ["linear"]}}},
    }
    (file := tmp_path / "quick.yaml").write_text(yaml.safe_dump(settings))
    main([str(folder), "--workdir", str(tmp_path / "run"), "--cores", "1", "--configfile", str(file)])
    *_, row, last = capfd.readouterr().out.splitlines()
    assert row == "| our encoders, untrained | 100.0 |"
    assert json.loads(last) == {"colours": {"our encoders, untrained": {"linear": 100.0}}}
