# The names that all rules use.
#
# Most rules name a function of cocon/workflow/stages/, which describes the job for the rule's wildcards:
#
#   input_of       its files of one kind. The comment beside it says where they lie in results/{dataset}/, unless
#                  they are shared with another data set, or belong to a further seed or split.
#   options_of     the options of its command, which `snakemake -n -p` prints.
#   record_of      a last command, which notes in made/ the settings that the result was made with.
#   rerun_marker   no file while these settings hold; otherwise a new one, so that Snakemake repeats the job.
#
# Only the backends of views have conda environments. All other rules run the `cocon` beside Snakemake.

from cocon.machine.host import code_for_others
from cocon.registry.forms import rule_files
from cocon.registry.pretrainings import PRESETS, PRETRAININGS
from cocon.registry.protocols import FEATURES, FRAMES
from cocon.registry.views import ENSEMBLES, SKELETON, TAUGHT_VIEWS
from cocon.shards.signals import SHARD
from cocon.wiring import checked, extra_inputs
from cocon.wiring import trial as trial_inputs
from cocon.wiring.bindings import Bindings, output_folder, shards_folder
from cocon.wiring.session import Session
from cocon.wiring.targets import inputs_by_target
from cocon.workflow.checks import backend_check, trial
from cocon.workflow.stages import ablations, encoders, evaluation, export, extraction
from cocon.workflow.stages import checkpoints as imports  # Snakemake has taken that name
from cocon.workflow.stages import distillation, downloads, form_jobs, observed, tables
from cocon.workflow.stages import wildcards as values
from cocon.workflow.stages.input_folders import common_folder
from cocon.workflow.jobs import cli_options

SESSION = Session(workflow, config, rules, checkpoints, storage)
CONFIG = SESSION.config
PROJECT = SESSION.project
PATHS = PROJECT.paths
JOBS = CONFIG.jobs
GPUS = SESSION.machine.gpus
NEEDS = SESSION.machine.needs
SHARING = NEEDS.sharing

BINDINGS = Bindings(SESSION)
input_of = BINDINGS.input_of
options_of = BINDINGS.options_of
record_of = BINDINGS.record_of
rerun_marker = BINDINGS.rerun_marker
bind_wildcards = BINDINGS.from_wildcards
bind_view = BINDINGS.per_view
growing = BINDINGS.growing
share_of = BINDINGS.share_of
gpu_resources = BINDINGS.gpu_resources
stored = BINDINGS.stored

RESULTS = str(CONFIG.results)
# The folder of one set of encoders and their evaluations. Further seeds and splits have their own.
RUN = PATHS.run()
EVALUATION = f"{RUN}evaluation/{{pretraining}}"
TRAINED_VIEWS = values.any_of([*CONFIG.views, *values.observed_views(CONFIG)])

# Without a value, Snakemake would add up the sizes of all inputs of every job while it plans.
DISK_MB = 1000
# Tells the SLURM executor that the command starts its own job step, so that signals reach it. The executor
# only checks that the resource exists; with a value, it would request at least two tasks.
CALLS_SRUN = ""
# The options of `cocon lease` and `cocon launch` for a job that may share its GPU, or needs much of its memory.
LEASE = "--gpus {resources.gpu} --jobs-per-gpu {resources.jobs_per_gpu} --gpu-mb {resources.gpu_mb}"
# Begins a command that keeps its position, such as its epoch, in a file beside its log.
POSITION = "COCON_POSITION={log:q}.position"


def resources_of_training(stage):
    """Return the resources of a pretraining, whose time need not grow: it resumes from a checkpoint."""
    job = getattr(JOBS, f"pretrain_{stage}")
    return dict(
        gpu=bind_wildcards(GPUS.of_job, count=job.processes),
        **gpu_resources(SHARING.of_pretraining, stage=stage),
        nodes=job.nodes,
        tasks=job.nodes,
        tasks_per_gpu=0,
        mpi=CALLS_SRUN,
        sbatch_options=bind_wildcards(GPUS.slurm_options, nodes=job.nodes, per_node=job.gpus),
        disk_mb=DISK_MB,
        **growing(mem_mb=bind_wildcards(NEEDS.pretraining_mb, stage=stage)),
        runtime=job.runtime_minutes,
    )


def resources_of_probe():
    """Return the resources of a job that holds the features of all videos."""
    return growing(
        mem_mb=bind_wildcards(NEEDS.classifier_mb),
        runtime=bind_wildcards(NEEDS.classifier_minutes),
    )
