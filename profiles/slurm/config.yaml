# snakemake --workflow-profile profiles/slurm eval_ucf101: the rules become jobs of a SLURM cluster; see docs/cluster.md.
# Snakemake itself runs on a login node, in tmux or screen, and needs one core and 1 GB at most.

# Snakemake reads your options and configuration before our rules, and ends with a traceback if it cannot. These say why.
__use_yte__: true
__definitions__:
  - from contextlib import suppress
  - "with suppress(ImportError): from cocon.config import under_snakemake; under_snakemake.check_command_line(slurm=True)"
  - "with suppress(ImportError): from cocon.workflow import plain_errors; plain_errors.PlainErrors().install()"

executor: slurm
# jobs in the queue at the same time, running and pending
jobs: 100

# ---- The settings of your site: change them here and nowhere else.
# The lines that are commented out leave the choice to SLURM: its default partition, your default account.
default-resources:
  # slurm_account: vision
  # slurm_cluster: other          # another cluster than the default one; or export SBATCH_CLUSTERS
  # slurm_extra: "'--exclude=node7'"  # with --signal=USR1@900, a training has 15 minutes to save instead of five
  # gres: gpu                     # if sbatch refuses --gpus; or with a type, gpu:a100. Each job adds its number,
  #                               # but a value with a number, such as gpu:2, is sent as it is
  # slurm_partition: main         # one partition for everything; or a file that tells which job goes where:
  mem_mb: 2000                    # for rules that do not say; the workflow's own all do
  runtime: 60                     # minutes
# slurm-partition-config: profiles/slurm/partitions.yaml
# The type of GPU, for the rules that train: nodes with a feature (sinfo -o '%N %f'), or, where training stays
# on one node, `gpu_model: a100` (sinfo -o '%N %G'). `qos` is set alike.
# set-resources:
#   pretrain_stage1: {constraint: a100}
#   pretrain_stage2: {constraint: a100}
#   finetune: {constraint: a100}
#   compare: {mem_mb: 16000}

# ---- Jobs that end early.
# An error, too little memory or time: a new job, with twice and then three times the memory. A job that SLURM does
# not take for the moment waits, and uses up no attempt.
retries: 2
# Pre-empted, or training at its time limit: the job is requeued, and resumes from its checkpoint.
slurm-requeue: true
rerun-incomplete: true
keep-going: true

# ---- How the status of jobs is queried: squeue works everywhere; sacct needs slurmdbd, and remembers jobs for longer.
# A run ignores your variables SQUEUE_* and SCANCEL_*, which would hide its jobs.
slurm-status-command: squeue
# seconds until the first status query; the interval then grows to 3 minutes
slurm-init-seconds-before-status-checks: 20
# If the controller is down, the next query is soon enough.
slurm-status-attempts: 1
# seconds to wait for a file that another node has written
latency-wait: 60

# ---- Logs: of the jobs in results/<dataset>/logs as everywhere, of SLURM and Snakemake around them here.
slurm-logdir: logs/slurm
slurm-delete-logfiles-older-than: 30
show-failed-logs: true

# ---- Small rules together in one job: an encoder's features and what is measured on them; ensembles; the report.
# Such a job asks for the sum of their memory, so remove `groups` if you have tens of thousands of your own clips.
groups:
  features: probes
  evaluate_features: probes
  ensemble: ensembles
  audit: report
  summary: report
  page: report
group-components:
  ensembles: 8

# ---- As on one machine.
rerun-triggers:
  - mtime
  - params
  - input
max-checksum-file-size: 0
nolock: true
