"""What ``cocon pretrain`` loads to train on videos."""

import json
import subprocess
import sys

import pytest

from cocon.config.load import dump_settings
from cocon.workflow.jobs import cli_options
from tests.training.small import Job

#: The modules and packages that read tracks and sensors, and those that interpret a user's own table.
READERS = (
    "cocon.signals.",
    "cocon.shards.signals",
    "cocon.data.observed",
    "cocon.data.signal_clips",
    "cocon.own.folder",
    "cocon.own.labels",
    "cocon.own.tables",
)
PROGRAM = """
import json, sys
from cocon.cli import main
main(sys.argv[1:])
print(json.dumps(list(sys.modules)))
"""


@pytest.mark.thorough
def test_a_training_on_videos_imports_no_reader_of_sensors_or_of_own_tables(together: Job) -> None:
    job = together("cocon", stage2={"epochs": 1, "batch_size": 4}, validation_fraction=0.2)
    options = cli_options(
        manifest=job.manifest,
        shards=job.shards,
        views=job.views,
        stage=job.stage,
        init=job.init,
        settings=dump_settings(job.settings),
        output_dir=job.output,
        log=job.log,
        state=job.state,
        device="cpu",
    )
    # A new interpreter, since one that is forked has the imports of its parent.
    command = [sys.executable, "-c", PROGRAM, "pretrain", *options]
    output = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    assert (job.output / "rgb.safetensors").exists()
    readers = [module for module in json.loads(output) if module.startswith(READERS)]
    assert readers == ["cocon.signals.options"], "it only declares settings"
