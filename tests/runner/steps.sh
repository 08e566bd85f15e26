# Runs the steps of test.sh and records their results for summarize.py, which describes the files. test.sh sources this file.

# The results of a run with a failed or flaky test stay here. The folder $work is always deleted.
mkdir -p .run/test-results || exit 2
results=$(mktemp -d "$PWD/.run/test-results/$(date -u +%Y%m%d-%H%M%S)-XXX") && work=$(mktemp -d) || exit 2
export ANALYTICS_LOGS=$results/logs
# The tests start hundreds of .NET processes, which start faster without the write protection of compiled code.
export DOTNET_EnableWriteXorExecute=0
clean_up() {
  local job
  for job in $(jobs -p); do kill -- "-$job" 2>/dev/null; done
  rm -rf "$work"
  [ -n "${is_finished-}" ] || echo "The run ended early. Its results and logs are in $results" >&2
}
trap clean_up EXIT

step() { # step ID TITLE COMMAND...: a step that has already run only returns its exit code
  local id=$1 title=$2 started=$SECONDS
  shift 2
  if [ ! -f "$results/$id.exit" ]; then
    echo "== $title"
    printf '%s\t%s\n' "$id" "$title" >>"$results/steps"
    "$@" 2>&1 | tee "$results/$id.log"
    echo "${PIPESTATUS[0]} $((SECONDS - started))" >"$results/$id.exit"
    echo "== $title: $((SECONDS - started)) s"
  fi
  passed "$id"
}

has_packages() { # has_packages PACKAGE...: records the current tier or suite as skipped, and fails, if a package is missing
  local notice
  notice=$(can_check "${part:?}" "$@") && return
  step "$part" "$part" echo "$notice"
  return 1
}

passed() { # passed ID: returns the exit code of a step that has run
  local code
  read -r code _ <"$results/$1.exit" && return "$code"
}

side_by_side() { # side_by_side BACKGROUND FOREGROUND: runs two functions, and prints the output of the first one afterwards
  # Job control gives the background function its own process group, so that an interrupted run can stop all its processes.
  set -m
  { "$1" || true; } </dev/null >"$work/$1.output" 2>&1 &
  local background=$!
  set +m
  "$2"
  wait "$background" || step "$1" "$1: ended before its last step" false
  cat "$work/$1.output"
}

run_assembly() { # run_assembly ID ASSEMBLY FILTER [SETTING]...: runs the matching tests, and prints their progress
  # Short tests spend much of their time in the optimizing compiler. This raises its threshold to 1,024 calls (the value is hexadecimal).
  DOTNET_TC_CallCountThreshold=${DOTNET_TC_CallCountThreshold-400} dotnet test "$2" --filter "$3" --logger "console;verbosity=normal" \
    --logger "trx;LogFileName=$1.trx" --results-directory "$results" -- "${@:4}" 2>&1 \
    | tee "$results/$1.output" | python3 -B tests/runner/progress.py
}

run_tests() { # run_tests NAME PROJECT FILTER [SETTING]...
  local id=tests-${1// /-}
  step "$id" "$1 tests" run_assembly "$id" "tests/$2/bin/Release/net11.0/$2.dll" "${@:3}"
}

# Call this when no other step runs. A test is repeated at most once, because each step has its own id.
repeat_timeouts() {
  local id assembly method
  while IFS=$'\t' read -r -u 3 id assembly method; do
    ANALYTICS_LOGS=$results/logs-of-repeats step "$id" "repeat of ${method#Analytics.Actors.}" \
      run_assembly "$id" "$assembly" "FullyQualifiedName=$method"
  done 3< <(python3 -B tests/runner/timeouts.py "$results" "${part:?}")
}

finish() { # finish NOT_RUN: prints the summary, and returns the exit code of the run
  is_finished=1
  python3 -B tests/runner/summarize.py "$results" "$SECONDS" "$1"
}
