"""How often untouched recordings get a warning about lost points, dead channels or swapped animals.

    python -m benchmarks.signal_warnings tracks/ --training 3 8

Each draw learns what is usual from some files of the folder, and judges all the others. The last line is one
JSON object. By the number of training files, it has the share of the recordings that get a warning as they
are, and the share that get one after a random point or channel is emptied.
"""

import argparse
import json
from pathlib import Path

import numpy as np

from cocon.signals.body import confidence_threshold
from cocon.signals.layout import usual_layout
from cocon.signals.missing import describe_missing, missing_shares, usual_shares
from cocon.signals.recordings import files_in


def warning_rates(folder: Path, training_sizes: list[int], draws: int) -> dict[int, dict[str, float]]:
    files = files_in(folder, rate=1)  # These warnings count samples, whatever their rate.
    layout = usual_layout([file.outline.layout for file in files])
    signals = (layout.arranged(file.read(), file.path, "the other files") for file in files)
    shares_RP = np.array([missing_shares(signal, confidence_threshold(signal)) for signal in signals])
    generator = np.random.default_rng(0)
    rates = {}
    for size in training_sizes:
        untouched = []
        emptied = []
        for _ in range(draws):
            training, held_out = np.split(generator.permutation(len(files)), [size])
            usual = usual_shares(shares_RP[training], layout)
            for recording in held_out:
                shares_P = shares_RP[recording].copy()
                untouched.append(bool(describe_missing(layout, shares_P, usual) or files[recording].doubts()))
                shares_P[generator.integers(len(shares_P))] = 1
                emptied.append(bool(describe_missing(layout, shares_P, usual)))
        rates[size] = {"untouched": round(np.mean(untouched), 3), "emptied": round(np.mean(emptied), 3)}
    return rates


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("folder", type=Path, help="the files of one tracker or sensor")
    parser.add_argument("--training", type=int, nargs="+", default=[3, 8], help="numbers of training files")
    parser.add_argument("--draws", type=int, default=30, help="for each of these numbers")
    args = parser.parse_args()
    print(json.dumps(warning_rates(args.folder, args.training, args.draws)))


if __name__ == "__main__":
    main()
