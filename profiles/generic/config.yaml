# snakemake --workflow-profile profiles/generic eval_ucf101: the rules become jobs of PBS, LSF or SGE; see docs/cluster.md.

# ---- The commands of your scheduler, here those of SGE; the manual has the others. The first prints the job's number.
cluster-generic-submit-cmd: >-
  qsub -terse -V -cwd -S /bin/sh -j y -o .snakemake/log -pe smp {threads}
  -l h_rt=$((60 * {resources.runtime})),mem_free={resources.mem_mb}M,gpu={resources.gpu}
# `qstat` lists your jobs. One that has left the list has failed, unless it has noted its success.
cluster-generic-status-cmd: sh -c 'rows=$(qstat) && ! echo "$rows" | grep -q "^ *${0%%.*}[. ]" && echo failed || echo running'
cluster-generic-cancel-cmd: qdel

executor: cluster-generic
jobs: 100
default-resources: {mem_mb: 2000, runtime: 60, gpu: 0}
retries: 2
# ---- As in profiles/default.
rerun-incomplete: true
rerun-triggers: [mtime, params, input]
keep-going: true
show-failed-logs: true
latency-wait: 60
max-checksum-file-size: 0
nolock: true
