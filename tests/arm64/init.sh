#!/bin/bash
# The first process in the guests of scripts/test-arm64.sh. It runs each line of /guest/commands, and powers off.

# The lines of that file call the functions.
# shellcheck disable=SC2317

driver() {
  RCSIM_BINARIES=/usr/bin/redis-server driver-tests --include-ignored --color never "$@"
}

# An emulated system call takes milliseconds, and the other tests make tens of thousands.
short_driver_tests() {
  driver --skip={servers::,of_a_busy_thread,ends_a_deadlock,loops_that_never_block,calls_forever}
}

# output ARGUMENTS...: what the last program of a run prints.
output() {
  rcsim run --format json "$@" | python3 -Sc 'import json, sys; print(json.load(sys.stdin)["programs"][-1]["output"], end="")'
}

same_answers() {
  diff -U0 /tmp/linux /tmp/simulated
  [ "$(tail -n 1 /tmp/linux)" = end ]
  echo "$1: $(wc -l </tmp/linux) answers are those of Linux"
}

server_probe() {
  # This seed chooses no rare behaviour of sockets.
  rcsim run /guest/alone.json --seed 3 --quiet --server "/guest/bin/$1" --logs /tmp/"$1" >/dev/null || [ $? -eq 5 ]
  cp /tmp/"$1"/n1.log /tmp/simulated
  "$1" >/tmp/linux
  same_answers "$1"
}

program_probe() {
  mkdir -p folder/inner
  ln -s folder/inner link
  printf text >real
  output /guest/alone.json -- "/guest/bin/$1" "$PWD" >/tmp/simulated
  "/guest/bin/$1" "$PWD" >/tmp/linux
  same_answers "$1"
}

tcp_probe() {
  tcp serve 127.0.0.1 0 | { read -r port && tcp ask 127.0.0.1 "$port"; } >/tmp/linux
  output /guest/alone.json --allow-exec --set 'timeline=[
    { "at": "0s", "as": "web", "exec": ["tcp", "serve", "0.0.0.0", "80"] },
    { "at": "1s", "exec": ["tcp", "ask", "web", "80"] }]' >/tmp/simulated
  same_answers tcp
}

failover() {
  rcsim run /guest/failover.json --twice --server /usr/bin/redis-server
}

# search PROGRAM...: the whole report must be that of x86-64.
search() {
  cp /guest/credit.* .
  rcsim test --budget 1h -- "$@" >report || [ $? -eq 1 ]
  cat report
  grep -q 'credited twice' report
  diff "/guest/x86-64/$1/report" report
}

# replay RUNTIME: the command that the search on x86-64 has printed, with the scenario that it has saved.
replay() {
  local status=0
  cd "/guest/x86-64/$1"
  sh -c "$(sed -n 's/^ *repeat: //p' report | head -n 1)" >/tmp/report 2>&1 || status=$?
  cat /tmp/report
  [ "$status" -eq 1 ]
  grep -q 'credited twice' /tmp/report
}

real_counter() {
  driver processor_clock clock_reads
  replay python3
  grep -q '^warning: before Linux 6.12' /tmp/report
}

export PATH=/guest/bin:/usr/bin:/bin:/busybox HOME=/root NO_COLOR=1
mkdir -p /busybox /dev /proc /root /tmp
busybox mount -t proc proc /proc
busybox --install -s /busybox
mount -t devtmpfs dev /dev
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin
ln -s fd/1 /dev/stdout
ln -s fd/2 /dev/stderr
ln -s /guest/cc.sh /usr/bin/cc
# The port keeps its input only while it is open.
sleep infinity 3</dev/ttyAMA1 &
stty -F /dev/ttyAMA1 raw -echo
ip link set lo up
echo '127.0.0.1 localhost' >/etc/hosts
echo "$(uname -srm), pages of $(python3 -Sc 'import os; print(os.sysconf("SC_PAGESIZE"))') bytes"

verdict=passed
while read -r command; do
  echo "== $command (after $SECONDS s)"
  (
    set -e
    cd "$(mktemp -d)"
    eval "$command"
  ) </dev/null 2>&1 | cat
  [ "${PIPESTATUS[0]}" -eq 0 ] || { verdict=failed && echo "FAILED: $command"; }
done </guest/commands
echo "the guest has $verdict (after $SECONDS s)"
poweroff -f
