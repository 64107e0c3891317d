# Snakemake reads this profile by itself. An option on the command line replaces the value that it has here.
# To turn off an entry that is `true`, edit this file or give another one with --workflow-profile.

# Snakemake reads your options and configuration before our rules, and ends with a traceback if it cannot. These say why.
__use_yte__: true
__definitions__:
  - from contextlib import suppress
  - "with suppress(ImportError): from cocon.config import under_snakemake; under_snakemake.check_command_line()"
  - "with suppress(ImportError): from cocon.workflow import plain_errors; plain_errors.PlainErrors().install()"

# GPUs that jobs may use at the same time on this machine: all that it has, unless you say otherwise.
# Jobs ask for a GPU only if config.yaml's `device` lets them.
# resources:
#   - gpu=1
# an interrupted job is rerun without asking
rerun-incomplete: true
# Newer inputs, other settings and other videos always rerun a job. Add `code`, and an edited rule, loss or
# model does too. Rules of your own have all of Snakemake's triggers, unless you change this list.
rerun-triggers:
  - mtime
  - params
  - input
# the default, an integer program, can take its whole limit of 10 s to choose among a few jobs
scheduler: greedy
# independent jobs go on when one fails, and its log is shown
keep-going: true
show-failed-logs: true
# slow network file systems; the same as in profiles/slurm, which is read besides
latency-wait: 60
# say what is done, not at length why
quiet:
  - host
  - reason
# a file that was touched counts as changed, however small it is
max-checksum-file-size: 0
# Snakemake's lock outlives a run that was killed; ours (cocon/workflow/checks/locks.py) do not
nolock: true
