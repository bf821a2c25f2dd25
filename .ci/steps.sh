# How .ci/run prepares, runs and counts its steps.
logs=.ci/logs
mkdir -p $logs
scratch=$(mktemp -d)
# Tests that run as another user need the tools in it.
chmod 755 "$scratch"
# A run that is stopped shows what its unfinished steps have printed.
trap 'for log in $(cat "$scratch"/running.* 2>/dev/null); do tail -v -n 40 "$log"; done; rm -rf "$scratch"' EXIT
commit=$(git describe --always --dirty --abbrev=12 --exclude '*' 2>/dev/null)
export CI=true
export PATH="$scratch/tools/bin:$PATH:/usr/sbin"
# The deadline of a step, unless its part sets another.
minutes=60

# Node spends a tenth of a second of each start on these certificates, and only installations need them.
certificates=${NODE_EXTRA_CA_CERTS:-}
unset NODE_EXTRA_CA_CERTS
with_registry() { if [ -n "$certificates" ]; then NODE_EXTRA_CA_CERTS=$certificates "$@"; else "$@"; fi; }

# Any other skip is a failure. A machine may lack IPv6, a network or Rust, and an SDK may lack a feature.
expected_skips='\(needs IPv6\)$|an address that other machines can reach|^SKIPPED rust: its language'
expected_skips+='|: (its program (has no command|cannot choose)|the SDK has no) '
SKIPS_WITHOUT_ROOT='as root on Linux|in another PID namespace'
SKIPS_WITHOUT_LINUX='\(needs (/proc|/dev/full|.*Linux.*)\)$'
SKIPS_ON_WINDOWS='\(needs (sh|bash|ulimit|file modes|non-blocking pipes|promtool|helm|docker.*|systemd-analyze|haproxy)\)$'
# In a container even root may lack namespaces, but not on GitHub's runners.
[ "${GITHUB_ACTIONS:-}:$UID" = true:0 ] || unshare --net --pid --fork --mount-proc true 2>/dev/null || expected_skips+="|$SKIPS_WITHOUT_ROOT"

# Prints the end of a step's log every five minutes, until its own input ends. A run that is killed then shows where it was.
report_progress() {
  while read -rt 300; [ $? -gt 128 ]; do
    printf '== after %s s, still running: %s\n%s\n' $SECONDS "$2" "$(tail -n 5 "$1" | sed 's/^/  | /')"
  done
}

# Runs a command, and records its "N passed, N failed" and the lines that name its failures, skips and stopped processes.
# A command without such a summary counts as one test. An exit code other than 0 is always a failure.
step() {
  local log running status summary unexpected passed=0 failed=0 began=$SECONDS
  local TIMEFORMAT='== CPU time: %0U s user, %0S s system'
  kill -0 "$CI_RUN_PID" 2>/dev/null || exit 1
  log=$logs/$(printf %s "$part $*" | tr -cs '[:alnum:]' - | cut -c 1-80).log
  [ "$part" = prepare ] && log=$logs/prepare-${1##*/}.log
  running=$(mktemp -p "$scratch" running.XXXXXX)
  echo "$log" >"$running"
  echo "== after $began s: $* > $log"
  # Only the subshell holds the pipe, so the reports end with the command.
  ({ time node scripts/supervise.mjs "$minutes" "$@"; } >"$log" 2>&1; exit $?) | report_progress "$log" "$*"
  status=${PIPESTATUS[0]}
  summary=$(grep -aoE '^[0-9]+ passed, [0-9]+ failed' "$log" | tail -n 1)
  read -r passed _ failed _ <<<"${summary:-$((status == 0)) passed, 0 failed}"
  grep -aE '^(FAILED|SKIPPED|STOPPED) ' "$log" | awk '!seen[$0]++' >>"$scratch/named"
  if [ "$status" != 0 ] && [ "$failed" = 0 ]; then
    failed=1
    echo "FAILED $*: exit code $status after: $(tail -n 2 "$log" | head -n 1)" >>"$scratch/named"
  fi
  unexpected=$(grep -a '^SKIPPED ' "$log" | grep -avE "$expected_skips" | sort -u |
    sed 's/^SKIPPED \(.*\)/FAILED \1: an unexpected skip/' | tee -a "$scratch/named" | wc -l)
  echo "$passed $((failed + unexpected))" >>"$scratch/counts.$part"
  printf '== took %s s: %s\n%s\n' $((SECONDS - began)) "$*" "$(<"$log")"
  rm "$running"
}

# Runs the part "a-b" as the function `a b`, and records its result. A part whose shell is killed leaves its mark, and counts as a failure.
run_part() {
  local part=$1 began=$SECONDS result=passed
  echo "FAILED $part: it did not run to its end" >"$scratch/unfinished.$part"
  ${part//-/ }
  grep -qv ' 0$' "$scratch/counts.$part" "$scratch/counts.prepare" && result=FAILED
  echo "$commit $part $result $((SECONDS - began)) s" >>$logs/results
  rm "$scratch/unfinished.$part"
}

# Runs a command with a fifth of the usual share of the processors. With much less, its tests would time out beside busy clusters.
in_background() {
  (renice $(($(nice) + 7)) -p $BASHPID >/dev/null; TEST_SESSION_NICENESS=7 minutes=70 "$@") &
}

prepare() {
  local part=prepare minutes=20
  touch "$scratch/named"
  step .ci/install-tools "$scratch/tools" &
  # Without --check, the set-up would not check types.
  with_registry step npm run setup -- --check
  wait
  grep -q '^FAILED npm run setup' "$scratch/named" && sum_up
}

sum_up() {
  wait
  cat "$scratch"/unfinished.* 2>/dev/null | tee -a "$scratch/named" | sed 's/.*/0 1/' >"$scratch/counts.unfinished"
  sort -r "$scratch/named"
  awk -v skipped="$(grep -c '^SKIPPED ' "$scratch/named")" '{ passed += $1; failed += $2 } END {
    printf "%d passed, %d failed%s\n", passed, failed, skipped ? ", " skipped " skipped" : ""
    exit failed > 0
  }' "$scratch"/counts.*
  exit
}
