# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with set-up.sh.
# Cases in which a replica syncs with a master that imports or has exported a slot.

is_importing() { [[ $(cli "$1" CLUSTER GETSLOTMIGRATIONS) == *IMPORT* ]]; }

case $bug in
  swapped-import)
    options=(--repl-diskless-load swapdb)
    for node in 1 2 3; do start "$node"; done
    cli 1 CLUSTER ADDSLOTSRANGE 0 16382 >/dev/null
    cli 2 CLUSTER ADDSLOTS 16383 >/dev/null
    for node in 2 3; do cli 1 CLUSTER MEET 127.0.0.1 "700$node" >/dev/null; done
    wait_until attach 3 1
    wait_until has_replica 1
    cli 1 SET bar 1 >/dev/null
    wait_until has_info 3 db0:keys=1
    cli 1 DEBUG SLOTMIGRATION PREVENT-PAUSE 1 >/dev/null # Stands in for a large slot.
    wait_until migrate_bar 2
    wait_until is_importing 2
    wait_until attach 3 2
    sleep 5
    judge 3 'ASSERTION FAILED' 1
    ;;
  forgotten-trim)
    for node in 1 2 3; do start "$node"; done
    cli 1 CLUSTER ADDSLOTSRANGE 0 16382 >/dev/null
    cli 2 CLUSTER ADDSLOTS 16383 >/dev/null
    for node in 2 3; do cli 1 CLUSTER MEET 127.0.0.1 "700$node" >/dev/null; done
    wait_until attach 3 1
    wait_until has_replica 1
    cli 1 SET bar 1 >/dev/null
    wait_until has_info 3 db0:keys=1
    cli 1 CLIENT PAUSE 30000 WRITE >/dev/null
    wait_until migrate_bar 2
    wait_until owns_bar 2
    sleep 1
    cli 1 SHUTDOWN SAVE
    wait_until is_gone 1
    start 1
    wait_until has_replica 1
    sleep 5
    if is_synced 3 && has_info 3 db0:keys=1 && ! has_info 1 db0:; then finish seen 0; fi
    finish 'not seen' 1
    ;;
esac
