# shellcheck shell=bash
# Runs targets of the Makefile for .ci/run and .ci/release, and lists their results and times.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
logs=$(mktemp -d)
in_memory="" # a folder for the files of the tests, if the script makes one
trap 'jobs -p | xargs -r kill; tail -n 30 "$logs"/*.log 2> /dev/null; rm -rf "$logs" "$in_memory"' EXIT
# Targets run side by side, so further threads would only wait for each other, and a test takes longer.
export OMP_NUM_THREADS=1 PYTEST_TIMEOUT=1500

# check NICENESS TARGET...: makes one target after the other, even if one fails.
# The output of each is printed in one piece when it ends. The status is that of the last target.
check() {
    local niceness=$1 target log result wall user system
    local TIMEFORMAT='%0R %0U %0S'
    for target in "${@:2}"; do
        log="$logs/${target//[.\/]/_}.log"
        result=passed
        { time nice -n "$niceness" make "$target" > "$log" 2>&1; } 2> "$log.time" || result=FAILED
        read -r wall user system < "$log.time"
        printf '\n===== make %s: %s\n%s\n' "$target" "$result" "$(cat "$log")"
        rm "$log"
        printf '%s %5d s %5d CPU s  make %s\n' "$result" "$wall" $((user + system)) "$target" >> "$logs/summary"
    done
    [ "$result" = passed ]
}

# Waits for the targets in the background, lists all, and ends the script.
finish() {
    wait
    echo
    awk -v wall="$SECONDS" '{ print; cpu += $4 } END { printf "in all %5d s %5d CPU s\n", wall, cpu }' "$logs/summary"
    ! grep -q FAILED "$logs/summary"
    exit
}
