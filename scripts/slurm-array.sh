#!/usr/bin/env bash
# One task of a Slurm job array: one shard of a sweep.
#
#   sbatch --array=1-8 --cpus-per-task=4 scripts/slurm-array.sh SCENARIO SEEDS FOLDER [OPTION ...]
#   rcsim merge FOLDER/part-* --out FOLDER/whole        when all tasks are done
#
# FOLDER must be seen by all machines. Further options go to `rcsim explore`. RCSIM names the binary (default: rcsim).
# A task that is started again, after a time limit or on another machine, goes on where it stopped. If FOLDER has a
# sweep with another scenario, other seeds or other options, the task fails.
# To repeat some tasks, submit only those, as in --array=3.
#SBATCH --job-name=rcsim
#SBATCH --requeue
set -euo pipefail

scenario=$1 seeds=$2 folder=$3
shift 3
rcsim=${RCSIM:-rcsim}
part=$folder/part-$SLURM_ARRAY_TASK_ID
jobs=${SLURM_CPUS_PER_TASK:-1}
mkdir -p "$folder"

# A repeated array may have fewer tasks than the sweep has shards, so an existing part decides how tasks map to shards.
first=${SLURM_ARRAY_TASK_MIN:-1} count=$SLURM_ARRAY_TASK_COUNT
last=${SLURM_ARRAY_TASK_MAX:-$count}
pattern='/part-([0-9]+)/sweep\.json:.*"shard": "([0-9]+)/([0-9]+)"'
for stored in "$folder"/part-*/sweep.json; do
  if [[ -f $stored && $stored:$(<"$stored") =~ $pattern ]]; then
    first=$((BASH_REMATCH[1] - BASH_REMATCH[2] + 1)) count=${BASH_REMATCH[3]}
    last=$((first + count - 1))
    break
  fi
done
if ((last - first + 1 != count)); then
  echo "error: $folder has no sweep yet, and a new one needs an array without gaps, such as --array=1-$last" >&2
  exit 2
fi
shard=$((SLURM_ARRAY_TASK_ID - first + 1))/$count

code=0
"$rcsim" explore "$scenario" --seeds "$seeds" --shard "$shard" --jobs "$jobs" --out "$part" --resume-if-same "$@" ||
  code=$?

# A finding is a result, and no failure of the task: the merged sweep has the verdict (docs/reference/exit-codes.md).
case $code in
  0 | 1 | 3 | 4 | 5 | 6 | 70) exit 0 ;;
  *) exit "$code" ;;
esac
