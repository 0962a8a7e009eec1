# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with set-up.sh.
# Cases that need a master and a replica, and none of the helpers in few-nodes.sh.

case $bug in
  unlogged-buffer)
    options=(--cluster-enabled no --dual-channel-replication-enabled yes --appendonly yes --appendfsync always)
    for node in 1 2; do start "$node"; done
    cli 1 DEBUG POPULATE 30 >/dev/null
    cli 1 CONFIG SET rdb-key-save-delay 100000 >/dev/null # The snapshot takes 3 s.
    cli 2 REPLICAOF 127.0.0.1 7001 >/dev/null
    wait_until has_info 1 rdb_bgsave_in_progress:1
    cli 1 SET during 1 >/dev/null
    wait_until is_synced 2
    cli 1 SET after 1 >/dev/null
    has_both() { [ "$(cli 2 EXISTS during after)" = 2 ]; }
    wait_until has_both
    cli 2 REPLICAOF NO ONE >/dev/null
    wait_until has_info 2 aof_rewrite_scheduled:0
    wait_until has_info 2 aof_rewrite_in_progress:0
    cli 2 SHUTDOWN >/dev/null
    wait_until is_gone 2
    start 2
    wait_until has_info 2 $'\nloading:0'
    [ "$(cli 2 GET after)" = 1 ]
    if has_both; then finish 'not seen' 1; fi
    echo 'the restarted node has the write from after the sync, but not the one from during it'
    finish seen 0
    ;;
esac
