# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with set-up.sh.
# Cases in which a command has another effect on a replica. They need no cluster mode.

options=(--cluster-enabled no)
for node in 1 2; do start "$node"; done
cli 2 REPLICAOF 127.0.0.1 7001 >/dev/null
wait_until is_synced 2

case $bug in
  late-persist)
    cli 1 HSET h a 1 b 2 >/dev/null
    cli 1 HEXPIRE h 2 FIELDS 1 a >/dev/null
    wait_until has_info 2 db0:keys=1
    kill -STOP "${pids[2]}"
    [ "$(cli 1 HPERSIST h FIELDS 1 a)" = 1 ]
    cli 1 SET last 1 >/dev/null
    sleep 3
    kill -CONT "${pids[2]}"
    wait_until has_info 2 db0:keys=2
    for node in 1 2; do echo "the field on node $node: $(cli "$node" HGET h a)"; done
    if [ "$(cli 1 HGET h a)" != "$(cli 2 HGET h a)" ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  dropped-ttl)
    cli 1 HSET h a 1 >/dev/null
    [ "$(cli 1 HEXPIRE h 1000 FIELDS 1 a)" = 1 ]
    cli 1 HINCRBYFLOAT h a 1.5 >/dev/null
    cli 1 SET last 1 >/dev/null
    wait_until has_info 2 db0:keys=2
    for node in 1 2; do echo "the field's expiry time on node $node: $(cli "$node" HEXPIRETIME h FIELDS 1 a)"; done
    if [ "$(cli 1 HEXPIRETIME h FIELDS 1 a)" != "$(cli 2 HEXPIRETIME h FIELDS 1 a)" ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  copied-field)
    cli 1 DEBUG SET-ACTIVE-EXPIRE 0 >/dev/null
    cli 1 HSET h a 1 b 2 >/dev/null
    cli 1 HPEXPIRE h 500 FIELDS 1 a >/dev/null
    sleep 1
    cli 1 COPY h copy >/dev/null
    cli 1 DEBUG SET-ACTIVE-EXPIRE 1 >/dev/null
    sleep 2
    wait_until has_info 2 db0:keys=2
    for node in 1 2; do echo "the length of the copy on node $node: $(cli "$node" HLEN copy)"; done
    if [ "$(cli 1 HLEN copy)" != "$(cli 2 HLEN copy)" ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  approximate-trim)
    for key in ACKED DELREF; do
      for id in 1 2 3 4 5; do cli 1 XADD "$key" "$id" f v >/dev/null; done
      cli 1 XTRIM "$key" MINID '~' 4 "$key" >/dev/null
    done
    cli 1 SET last 1 >/dev/null
    wait_until has_info 2 db0:keys=3
    lengths() { echo "$(cli "$1" XLEN ACKED) $(cli "$1" XLEN DELREF)"; }
    for node in 1 2; do echo "entries on node $node after ACKED and DELREF: $(lengths "$node")"; done
    if [ "$(lengths 1)" != "$(lengths 2)" ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  overflowed-reads)
    for id in 1 2; do cli 1 XADD s "$id" f v >/dev/null; done
    cli 1 XGROUP CREATE s g 1 ENTRIESREAD 9223372036854775807 >/dev/null
    cli 1 XREADGROUP GROUP g c NOACK STREAMS s '>' >/dev/null
    cli 1 SET last 1 >/dev/null
    wait_until has_info 2 db0:keys=2
    for node in 1 2; do echo "the last delivered ID on node $node: $(cli "$node" XINFO GROUPS s | sed -n 8p)"; done
    judge 2 'CRITICAL.*ENTRIESREAD' 0
    ;;
esac
