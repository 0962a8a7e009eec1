# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with set-up.sh.
# Cases in which Valkey's dual-channel sync damages the data. They need no cluster mode.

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
  kept-offset)
    options=(--cluster-enabled no --dual-channel-replication-enabled yes --repl-ping-replica-period 1000)
    for node in 1 2 3; do start "$node"; done
    has_value() { [ "$(cli "$1" GET key)" = "$2" ]; }
    for node in 2 3; do
      cli "$node" REPLICAOF 127.0.0.1 7001 >/dev/null
      wait_until is_synced "$node"
    done
    cli 1 SET key old >/dev/null
    for node in 2 3; do wait_until has_value "$node" old; done
    # Node 3 waits at a closed port, and node 2 needs a full sync.
    cli 3 REPLICAOF 127.0.0.1 7009 >/dev/null
    cli 1 CONFIG SET repl-diskless-sync-delay 2 >/dev/null
    printf '%s\n' MULTI 'CLIENT KILL TYPE replica' 'DEBUG CHANGE-REPL-ID' 'SET key new' EXEC | cli 1 >/dev/null
    wait_until has_info 1 state=wait_bgsave
    # The two pauses let node 2 load the snapshot before it has a reply to its PSYNC.
    kill -STOP "${pids[2]}"
    sleep 4
    kill -STOP "${pids[1]}"
    kill -CONT "${pids[2]}"
    wait_until has_value 2 new || finish 'not seen: node 2 does not serve the snapshot before that reply' 1
    cli 2 REPLICAOF NO ONE >/dev/null
    cli 3 REPLICAOF 127.0.0.1 7002 >/dev/null
    wait_until is_synced 3
    if has_value 3 new; then finish 'not seen' 1; fi
    has_info 2 sync_partial_ok:1
    echo "after a partial resync, the master has the value $(cli 2 GET key), and its replica $(cli 3 GET key)"
    finish seen 0
    ;;
esac
