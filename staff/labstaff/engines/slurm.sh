#!/usr/bin/env bash
#SBATCH --job-name=raftlab
#SBATCH --exclusive
#SBATCH --mem=0
#SBATCH --time=04:00:00
#SBATCH --open-mode=append
#SBATCH --output=raftlab-%a.log
# Grades a class as a Slurm job array. Run it in the kit's folder; both folders must be accessible from all nodes:
#   sbatch --array=1-16 staff/labstaff/engines/slurm.sh SUBMISSIONS RESULTS [ARGUMENT...]
#   cargo lab collect RESULTS [--metadata late.csv]
# The arguments are stages and options for `cargo lab grade`, such as `3a 3b --raft reference`. The variable STAGES may
# also list stages. For new hidden seeds, name a new RESULTS: with `--fresh`, each task would draw its own.
# The nodes need bubblewrap, or Landlock (Linux 5.13). Otherwise, each task stops, and its log names the option that overrides this.
# A restarted task resumes where it stopped. `collect` lists missing shards; to rerun shards 3 and 17 of 20:
#   SHARDS=20 sbatch --array=3,17 staff/labstaff/engines/slurm.sh SUBMISSIONS RESULTS [ARGUMENT...]
# `--exclusive` reserves all cores, and `--mem=0` all memory. A task uses all cores of its node, so each node runs one task
# at a time, and builds the kit only once.
set -euo pipefail
if [ $# -lt 2 ] || [ -z "${SLURM_ARRAY_TASK_ID:-}" ]; then
    echo "usage: sbatch --array=1-N slurm.sh SUBMISSIONS RESULTS [ARGUMENT...]" >&2
    exit 2
fi
shards=${SHARDS:-$SLURM_ARRAY_TASK_COUNT}
# Each course has its own folder.
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-/tmp/raftlab-$(id -un)-$(pwd -P | cksum | cut -d' ' -f1)}
# shellcheck disable=SC2086
cargo lab grade "$1" ${STAGES:-} "${@:3}" --shard "$SLURM_ARRAY_TASK_ID/$shards" --out "$2"
