# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with set-up.sh.
# Cases with one master, which has all slots, and its replica.

options=(--cluster-node-timeout 60000)
for node in 1 2; do start "$node"; done
cli 1 CLUSTER ADDSLOTSRANGE 0 16383 >/dev/null
cli 1 CLUSTER MEET 127.0.0.1 7002 >/dev/null
wait_until attach 2 1
wait_until has_replica 1

case $bug in
  X-73)
    cli 1 SET bar 1 >/dev/null
    sleep 3
    # Holds back the PONG that answers the next PING of node 1.
    late=(INPUT --protocol tcp --sport 17002 --match length --length 1000: --jump DROP)
    iptables --append "${late[@]}"
    sleep 3
    cli 2 CLUSTER FAILOVER TAKEOVER >/dev/null
    wait_until has_info 1 role:slave
    kill -STOP "${pids[2]}" # Only widens the window: its next packet would end the cycle.
    iptables --delete "${late[@]}"
    sleep 8
    timeout 3 redis-cli -p 7001 PING >/dev/null # The cycle alone does not hang it.
    if timeout 5 redis-cli -p 7001 SCAN 0 >/dev/null; then finish 'not seen' 1; fi
    kill -0 "${pids[1]}" # A crash is no hang.
    echo "node 1 does not answer, and has used $(ps -o times= -p "${pids[1]}" | tr -d ' ') s of processor time"
    finish seen 0
    ;;
esac
