"""UT-Interaction as at night, for config/validation.yaml: 3 to 15 % of the light, sensor noise, Motion JPEG.

python -m benchmarks.darken
"""

from pathlib import Path

import cv2
import numpy as np

from cocon.files import read_csv

SOURCE, TARGET = Path("data/ut_interaction"), Path("data/dark")
HEIGHT, NOISE = 180, 1.5  # px; grey levels


def main() -> None:
    rng = np.random.default_rng(0)
    for row in read_csv(SOURCE / "folds.csv"):
        video, path = cv2.VideoCapture(str(SOURCE / "videos" / row["video"])), TARGET / row["video"]
        path.parent.mkdir(parents=True, exist_ok=True)
        width = 2 * int(
            video.get(cv2.CAP_PROP_FRAME_WIDTH) * HEIGHT / 2 / video.get(cv2.CAP_PROP_FRAME_HEIGHT)
        )
        writer = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"MJPG"), 30, (width, HEIGHT))
        light = np.float32(np.exp(rng.uniform(np.log(0.03), np.log(0.15))))
        while (frame := video.read()[1]) is not None:
            noise = NOISE * rng.standard_normal((HEIGHT, width, 1), dtype=np.float32)
            writer.write((light * cv2.resize(frame, (width, HEIGHT)) + noise).clip(0, 255).astype(np.uint8))
        writer.release()


if __name__ == "__main__":
    main()
