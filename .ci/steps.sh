# How .ci/run prepares, runs and counts its steps.
logs=$(mktemp -d)
# A run that is stopped shows what its unfinished steps have printed.
trap 'tail -v -n 40 "$logs"/running.* 2>/dev/null; rm -rf "$logs"' EXIT
export CI=true
export PATH="$PATH:/usr/sbin:$logs/tools/bin"

# Node spends a tenth of a second of each start on these certificates, and only installations need them.
certificates=${NODE_EXTRA_CA_CERTS:-}
unset NODE_EXTRA_CA_CERTS
with_registry() { env ${certificates:+"NODE_EXTRA_CA_CERTS=$certificates"} "$@"; }

# Prints the end of a step's log every five minutes, until its own input ends. A run that is killed then shows where it was.
report_progress() {
  while read -rt 300; [ $? -gt 128 ]; do
    printf '== after %s s, still running: %s\n%s\n' $SECONDS "$2" "$(tail -n 5 "$1" | sed 's/^/  | /')"
  done
}

# Runs a command, and records its "N passed, N failed" and the lines that name its failures and skips.
# A command without such a summary counts as one test. An exit code other than 0 is always a failure.
step() {
  local log status summary passed=0 failed=0 began=$SECONDS
  log=$(mktemp -p "$logs" running.XXXXXX)
  echo "== after $began s: $*"
  # Only the subshell holds the pipe, so the reports end with the command even if that leaves a process behind.
  ("$@" >"$log" 2>&1 </dev/null; exit $?) | report_progress "$log" "$*"
  status=${PIPESTATUS[0]}
  summary=$(grep -oE '^[0-9]+ passed, [0-9]+ failed' "$log" | tail -n 1)
  read -r passed _ failed _ <<<"${summary:-$((status == 0)) passed, 0 failed}"
  grep -E '^(FAILED|SKIPPED) ' "$log" | awk '!seen[$0]++' >>"$logs/named"
  if [ "$status" != 0 ] && [ "$failed" = 0 ]; then
    failed=1
    echo "FAILED $*: exit code $status after: $(tail -n 1 "$log")" >>"$logs/named"
  fi
  echo "$passed $failed" >>"$logs/counts"
  printf '== took %s s: %s\n%s\n' $((SECONDS - began)) "$*" "$(<"$log")"
  rm "$log"
}

# Runs a command at the lowest priority. A part whose shell is killed leaves its mark behind, and counts as a failure.
in_background() {
  echo "FAILED $*: it did not run to its end" >"$logs/unfinished.$1"
  (renice -n 19 -p $BASHPID >/dev/null; "$@"; rm "$logs/unfinished.$1") &
}

prepare() {
  touch "$logs/named"
  step .ci/install-tools "$logs/tools" &
  step with_registry npm run setup
  wait
  grep -q '^FAILED .*npm run setup' "$logs/named" && sum_up
  # A failure here is reported when interop:java compiles again.
  in_background npm run interop:java -- --compile >/dev/null 2>&1
  compiling=$!
}

sum_up() {
  wait
  cat "$logs"/unfinished.* 2>/dev/null | tee -a "$logs/named" | sed 's/.*/0 1/' >>"$logs/counts"
  sort -r "$logs/named"
  awk -v skipped="$(grep -c '^SKIPPED ' "$logs/named")" '{ passed += $1; failed += $2 } END {
    printf "%d passed, %d failed%s\n", passed, failed, skipped ? ", " skipped " skipped" : ""
    exit failed > 0
  }' "$logs/counts"
  exit
}
