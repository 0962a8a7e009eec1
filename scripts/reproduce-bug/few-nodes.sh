# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with set-up.sh.
# The cases that start their own one to four nodes.

is_ok() { [[ $(cli "$1" CLUSTER INFO) == *cluster_state:ok* ]]; }
knows() { [[ $(cli "$1" CLUSTER NODES) == *"$(cli "$2" CLUSTER MYID)"* ]]; }

# Sends each further argument to a node as a command, all on one connection, which may break.
send() { printf '%s\n' "${@:2}" | cli "$1" >/dev/null 2>&1 || true; }

# Starts a cluster of so many masters, in which node 1 has all slots.
start_cluster() {
  for node in $(seq "$1"); do
    start "$node"
    cli "$node" CLUSTER SET-CONFIG-EPOCH "$node" >/dev/null
    for other in $(seq $((node - 1))); do
      cli "$node" CLUSTER MEET 127.0.0.1 "700$other" >/dev/null
      wait_until knows "$node" "$other"
      wait_until knows "$other" "$node"
    done
  done
  cli 1 CLUSTER ADDSLOTSRANGE 0 16383 >/dev/null
  for node in $(seq "$1"); do wait_until is_ok "$node"; done
}

# Starts node 1 and its replica, node 2, without cluster mode.
start_pair() {
  options+=(--cluster-enabled no)
  for node in 1 2; do start "$node"; done
  cli 2 REPLICAOF 127.0.0.1 7001 >/dev/null
  wait_until is_synced 2
  wait_until has_info 1 state=online
}

case $bug in
  left-shard)
    start_cluster 3
    attach 3 2
    wait_until is_synced 3
    sleep 3
    attach 2 1
    wait_until is_synced 2
    sleep 10
    shards=$(cli 1 CLUSTER SHARDS | grep --count --line-regexp slots)
    echo "shards for one master: $shards"
    if [ "$shards" -gt 1 ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  own-meet)
    start_cluster 2
    attach 2 1
    wait_until is_synced 2
    sleep 4 # Both nodes hear of the roles.
    own_packets=(INPUT --source 127.0.0.12 --protocol tcp --dport 17002 --match length --length 1000: --jump DROP)
    iptables --append "${own_packets[@]}"
    cli 2 CLUSTER MEET 127.0.0.1 7002 >/dev/null
    sleep 0.3
    kill -STOP "${pids[1]}"
    cli 2 CLUSTER FAILOVER TAKEOVER >/dev/null
    iptables --delete "${own_packets[@]}"
    sleep 2
    kill -CONT "${pids[1]}"
    sleep 15
    cli 2 CLUSTER NODES
    cli 2 SET foo bar
    if ! is_master 1 && ! is_master 2; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  X-50)
    options=(--cluster-enabled no)
    start 1
    send 1 'BLPOP l 0' &
    wait_until has_info 1 blocked_clients:1
    send 1 'CLIENT NO-TOUCH ON' 'RPUSH l a'
    sleep 1
    judge 1 'crashed by signal' 1
    ;;
  X-51)
    start_pair
    kill -STOP "${pids[2]}"
    send 1 'SET a 1' 'BLPOP l 0.01' SHUTDOWN &
    wait_until grep 'Waiting for replicas' "$folder/1/log"
    sleep 2
    judge 1 'Guru Meditation' 0
    ;;
  X-52)
    if [[ $("$server" --version) == Valkey* ]]; then options=(--enable-debug-assert yes); fi # Redis lacks the setting.
    start_cluster 1
    cli 1 DEBUG SET-ACTIVE-EXPIRE 0 >/dev/null # Otherwise the expiry cycle may find the key first.
    { printf 'SET a 1 PX 1000\nWATCH a\n'; sleep 3; printf 'MULTI\nSET b 1\nEXEC\n'; } | cli 1 >/dev/null 2>&1 || true
    sleep 1
    if [ "$(cli 1 GET b 2>&1 || true)" = 1 ]; then
      echo 'EXEC has run although its watched key had expired'
      finish seen 0
    fi
    judge 1 'ASSERTION FAILED ===' 1
    ;;
  X-53)
    options=(--cluster-slot-stats-enabled yes)
    start_cluster 2
    attach 2 1
    wait_until is_synced 2
    kill -9 "${pids[1]}"
    cli 2 CLUSTER FAILOVER TAKEOVER >/dev/null
    wait_until is_master 2
    send 2 'SET b 1'
    sleep 1
    judge 2 'ASSERTION FAILED' 1
    ;;
  X-54)
    options=(--cluster-enabled no --dual-channel-replication-enabled yes)
    for node in 1 2; do start "$node"; done
    # This connection acts as the RDB channel of a replica whose main channel never asks for the stream.
    exec 3<>/dev/tcp/127.0.0.1/7001
    printf 'REPLCONF capa eof rdb-only 1 rdb-channel 1 listening-port 1\r\n' >&3
    read -r -t 5 _ <&3
    printf 'SYNC\r\n' >&3
    wait_until grep 'Background RDB transfer terminated with success' "$folder/1/log"
    exec 3>&-
    sleep 0.5
    cli 1 REPLICAOF 127.0.0.1 7002 >/dev/null
    wait_until grep 'Background RDB transfer terminated with success' "$folder/2/log"
    sleep 2
    judge 1 'ASSERTION FAILED' 1
    ;;
  X-55)
    # The delay is the default one. During it, the replica waits on both channels.
    options=(--cluster-enabled no --dual-channel-replication-enabled yes --repl-diskless-sync-delay 5)
    for node in 1 2; do start "$node"; done
    cli 2 REPLICAOF 127.0.0.1 7001 >/dev/null
    wait_until has_info 1 state=wait_bgsave
    main_channel=$(cli 1 CLIENT LIST | sed -n 's/.* addr=\([^ ]*\) .* cmd=psync .*/\1/p')
    # The master closes the main channel, and the firewall answers the replica's acknowledgement with a reset.
    iptables --append INPUT --protocol tcp --sport "${main_channel#*:}" --jump REJECT --reject-with tcp-reset
    cli 1 CLIENT KILL "$main_channel" >/dev/null
    sleep 8
    grep 'Aborting dual channel sync' "$folder/2/log" || true
    judge 2 'crashed by signal' 1
    ;;
  X-56)
    options=(--cluster-enabled no)
    start 1
    cli 1 HSET h "$(printf 'x%.0s' $(seq 70))" 1 >/dev/null # Too long for a listpack.
    send 1 'HSETEX h PX 9000 FIELDS 2 f 1 f 2'
    sleep 1
    judge 1 'ASSERTION FAILED' 1
    ;;
  X-57)
    forty() { printf "$1%.0s" $(seq 40); }
    mkdir "$folder/1"
    printf '%s\n' \
      "$(forty 3) 127.0.0.1:7003@17003,,tls-port=0,shard-id=$(forty c) slave $(forty 2) 0 0 2 connected" \
      "$(forty 2) 127.0.0.1:7002@17002,,tls-port=0,shard-id=$(forty b) master - 0 0 2 connected 0-16383" \
      "$(forty 1) 127.0.0.1:7001@17001,,tls-port=0,shard-id=$(forty a) myself,master - 0 0 1 connected" \
      'vars currentEpoch 2 lastVoteEpoch 0' >"$folder/1/nodes.conf"
    if start 1; then finish 'not seen' 1; fi # Waits 30 s for the node to answer.
    grep 'corrupted cluster config file\|crashed by signal' "$folder/1/log"
    finish seen 0
    ;;
  X-59)
    options=(--enable-debug-assert yes)
    start_cluster 1
    send 1 'BLPOP a 0' &
    wait_until has_info 1 blocked_clients:1
    send 1 MULTI 'SET b 1' FLUSHALL EXEC
    sleep 1
    judge 1 'ASSERTION FAILED ===' 1
    ;;
  X-61)
    start_cluster 3
    for node in 2 3; do attach "$node" 1; done
    for node in 2 3; do wait_until is_synced "$node"; done
    sleep 4 # All nodes hear of the roles.
    first=$(cli 1 CLUSTER MYID)
    kill -STOP "${pids[1]}"
    cli 2 CLUSTER FAILOVER TAKEOVER >/dev/null
    wait_until has_info 3 master_port:7002
    kill -STOP "${pids[2]}"
    # Without its links to node 3, node 1 hears of the first failover before the second.
    send 3 "DEBUG CLUSTERLINK KILL ALL $first" 'CLUSTER FAILOVER TAKEOVER'
    kill -CONT "${pids[1]}"
    sleep 0.3
    kill -CONT "${pids[2]}"
    sleep 8
    line=$(cli 2 CLUSTER NODES | grep myself)
    echo "$line"
    if [[ $line == *myself,master*connected ]] && is_synced 2; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  X-62)
    if [[ $("$server" --version) == Valkey* ]]; then options=(--enable-debug-assert yes); fi # Redis lacks the setting.
    start_cluster 1
    cli 1 DEBUG SET-ACTIVE-EXPIRE 0 >/dev/null # Otherwise the expiry cycle may find the key first.
    cli 1 SET a 1 PX 100 >/dev/null
    sleep 0.5
    replies=$(printf '%s\n' MULTI 'SET b 1' 'KEYS *' EXEC | cli 1 2>&1 || true)
    if grep --quiet --line-regexp a <<<"$replies"; then
      echo 'KEYS has listed an expired key'
      finish seen 0
    fi
    sleep 1
    judge 1 'ASSERTION FAILED ===' 1
    ;;
  randomkey-hang)
    options=(--cluster-enabled no)
    start 1
    send 1 'SET a 1 PX 1000' 'CLIENT PAUSE 3000 WRITE'
    sleep 1.5
    send 1 RANDOMKEY &
    sleep 3
    status=0
    timeout 3 redis-cli -p 7001 PING || status=$?
    if [ "$status" = 124 ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  nested-sync)
    start_cluster 3
    cli 1 DEBUG POPULATE 4000 key 100 >/dev/null
    attach 2 1
    wait_until is_synced 2
    sleep 3 # Node 3 hears that node 2 is a replica.
    # Node 3 loads as if the data set were large.
    cli 3 CONFIG SET key-load-delay 700 loading-process-events-interval-bytes 1024 >/dev/null
    attach 3 1
    wait_until has_info 3 $'\nloading:1'
    cli 1 SET bar 1 >/dev/null
    sleep 0.1
    cli 2 CLUSTER FAILOVER TAKEOVER >/dev/null
    sleep 12
    if is_synced 3 2>/dev/null && [ "$(cli 2 DBSIZE) $(cli 3 DBSIZE)" = '4001 4000' ]; then
      echo 'node 3 reports its link as up, but lacks the write'
      finish seen 0
    fi
    judge 3 'ASSERTION FAILED\|Guru Meditation\|crashed by signal' 1
    ;;
  chain-hang)
    start_cluster 4
    # Nodes that do not hear from each other keep taking each other for masters, and so accept CLUSTER REPLICATE.
    cut_link 2 3
    cut_link 2 4
    # Node 2 becomes a replica first. Otherwise node 1 rejects the step that closes the cycle as a stale message.
    for pair in '2 1' '3 2' '2 3' '4 2'; do
      read -r replica master <<<"$pair"
      attach "$replica" "$master"
      echo "node $replica replicates node $master"
      for _ in $(seq 10); do # Gives node 1 time to hear of the change.
        sleep 0.4
        if timeout 3 redis-cli -p 7001 PING >/dev/null; then continue; fi
        kill -0 "${pids[1]}" # A crash is no hang.
        echo "node 1 does not answer, and has used $(ps -o times= -p "${pids[1]}" | tr -d ' ') s of processor time"
        finish seen 0
      done
    done
    finish 'not seen' 1
    ;;
  X-63)
    start_cluster 4
    ids=()
    for node in 1 2 3 4; do ids[node]=$(cli "$node" CLUSTER MYID); done
    is_listed() { [[ $(cli 1 CLUSTER NODES | grep "^${ids[$1]}") == *" ${ids[$2]} "* ]]; }
    follow() {
      cli "$1" CLUSTER REPLICATE "${ids[$2]}" >/dev/null
      wait_until is_listed "$1" "$2"
    }
    stop() {
      cli "$1" SHUTDOWN NOSAVE
      wait_until is_gone "$1"
    }
    # Node 2 is down while the others change their roles, so it keeps taking node 3 for a master.
    stop 2
    for node in 3 4; do
      follow "$node" 2
      stop "$node"
    done
    start 2
    follow 2 1 # If node 2 were still a master, node 1 would take the next step for a failover.
    follow 2 3
    timeout 3 redis-cli -p 7001 PING >/dev/null # The cycle alone does not hang it.
    start 4
    sleep 2
    if timeout 3 redis-cli -p 7001 PING >/dev/null; then finish 'not seen' 1; fi
    kill -0 "${pids[1]}" # A crash is no hang.
    echo "node 1 does not answer, and has used $(ps -o times= -p "${pids[1]}" | tr -d ' ') s of processor time"
    finish seen 0
    ;;
  X-64)
    options=(--enable-debug-assert yes --cluster-allow-reads-when-down yes --cluster-node-timeout 15000)
    start_cluster 2
    attach 2 1
    wait_until is_synced 2
    sleep 2
    # Node 2 publishes on its own link before it answers a PING on the other, so node 1 will read its own link last.
    exec 3<>/dev/tcp/127.0.0.1/7002
    cat <<<$'PUBLISH a b\nDEBUG SLEEP 3' >&3 # One write, so that nothing is sent between the two.
    sleep 2.5                                 # Node 1 sends the PING.
    kill -STOP "${pids[1]}"
    sleep 1
    cli 2 CLUSTER FAILOVER TAKEOVER >/dev/null
    sleep 0.2
    kill -CONT "${pids[1]}"
    for _ in 1 2 3; do send 1 READONLY 'GET a'; done
    sleep 1
    judge 1 'ASSERTION FAILED ===' 1
    ;;
  X-65)
    options=(--cluster-allow-replica-migration no)
    start_cluster 2
    # Node 1 keeps only slot 5061, which has the key bar. Node 2 has the higher epoch.
    for node in 1 2; do cli "$node" CLUSTER DELSLOTSRANGE 0 5060 5062 16383 >/dev/null; done
    cli 2 CLUSTER ADDSLOTSRANGE 0 5060 5062 16383 >/dev/null
    has_bar() { [ "$(cli 1 SET bar old)" = OK ]; }
    wait_until has_bar
    cli 2 CLUSTER SETSLOT 5061 NODE "$(cli 2 CLUSTER MYID)" >/dev/null
    is_moved() { ! owns_bar 1; }
    wait_until is_moved
    sleep 2
    is_master 1
    keys=$(cli 1 DBSIZE)
    echo "keys on the master without slots: $keys"
    if [ "$keys" = 1 ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  X-66)
    start_cluster 1
    for node in 2 3; do start "$node"; done
    meet() { cli "$1" CLUSTER MEET 127.0.0.1 "700$2" >/dev/null && wait_until knows "$1" "$2" && sleep 4; }
    epoch() { cli "$1" CLUSTER NODES | awk '/myself/ { print $7 }'; }
    if [[ $(cli 2 CLUSTER MYID) > $(cli 3 CLUSTER MYID) ]]; then replica=2 rival=3; else replica=3 rival=2; fi
    if has_info 1 valkey_version; then cli "$replica" CLUSTER SET-CONFIG-EPOCH 2 >/dev/null && meet "$replica" "$rival"; fi
    meet "$replica" 1
    attach "$replica" 1
    sleep 4
    meet "$rival" 1
    wait_until knows "$rival" "$replica"
    if has_info 1 valkey_version; then send "$replica" 'SHUTDOWN NOSAVE' && sleep 1 && start "$replica"; fi
    sleep 4
    [ "$(cli "$replica" CLUSTER RESET SOFT)" = OK ]
    meet "$replica" "$rival"
    sleep 10
    echo "config epochs of the two empty masters: $(epoch 2) and $(epoch 3)"
    if [ "$(epoch 2)" = "$(epoch 3)" ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  unknown-master)
    start_cluster 2
    for node in 1 2; do cli "$node" CLUSTER DELSLOTS 0 >/dev/null; done
    cli 2 CLUSTER MEET 127.0.0.1 7009 >/dev/null # Nothing listens there.
    cli 2 CLUSTER REPLICATE "$(cli 2 CLUSTER NODES | sed -n 's/ .* handshake .*//p')"
    sleep 7 # The handshake times out after 5 s.
    cli 2 CLUSTER NODES | grep myself
    cli 1 CLUSTER ADDSLOTS 0 >/dev/null
    sleep 4
    judge 2 'crashed by signal' 1
    ;;
  replica-with-slot)
    start_cluster 3
    attach 3 1
    wait_until is_synced 3
    for node in 1 3; do cli "$node" CLUSTER DELSLOTS 0 >/dev/null; done
    send 3 'CLUSTER ADDSLOTS 0' "CLUSTER REPLICATE $(cli 2 CLUSTER MYID)"
    sleep 1
    judge 3 'ASSERTION FAILED' 1
    ;;
  closed-channel)
    options=(--cluster-enabled no --dual-channel-replication-enabled yes)
    for node in 1 2; do start "$node"; done
    cli 1 DEBUG POPULATE 4000 key 100 >/dev/null
    # Node 2 loads as if the data set were large.
    cli 2 CONFIG SET key-load-delay 700 loading-process-events-interval-bytes 1024 >/dev/null
    cli 2 REPLICAOF 127.0.0.1 7001 >/dev/null
    wait_until has_info 2 $'\nloading:1'
    wait_until has_info 1 type=main-channel
    cli 1 CLIENT KILL TYPE replica >/dev/null
    sleep 10 # The load takes about 4 s.
    if ! is_gone 2 >/dev/null 2>&1; then finish 'not seen' 1; fi
    grep 'Provisional primary closed\|Unrecoverable error\|Guru Meditation\|crashed by signal' "$folder/2/log"
    finish seen 0
    ;;
  lex-range)
    start_pair
    for trial in $(seq 50); do
      cli 1 EVAL 'for i = 1, 140 do redis.call("ZADD", KEYS[1], i, "m" .. i) end' 1 "k$trial" >/dev/null
      cli 1 ZREMRANGEBYLEX "k$trial" '(m3' + >/dev/null
    done
    cli 1 -n 1 SET later 1 >/dev/null
    wait_until has_info 2 db1:keys= # The replica has caught up.
    for trial in $(seq 50); do
      on_master=$(cli 1 ZCARD "k$trial") on_replica=$(cli 2 ZCARD "k$trial")
      if [ "$on_master" != "$on_replica" ]; then
        echo "ZCARD k$trial on the master and the replica: $on_master $on_replica"
        finish seen 0
      fi
    done
    finish 'not seen' 1
    ;;
  tied-sort)
    start_pair
    send 1 "ZADD z $(seq 40 | xargs)" 'SORT z BY w* ALPHA STORE d'
    wait_until has_info 2 db0:keys=2
    for node in 1 2; do echo "the list on node $node: $(cli "$node" LRANGE d 0 -1 | xargs)"; done
    if [ "$(cli 1 LRANGE d 0 -1)" != "$(cli 2 LRANGE d 0 -1)" ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  dropped-pending)
    options=(--cluster-enabled no --appendonly yes --aof-use-rdb-preamble no)
    start 1
    send 1 'XADD s 1 f v' 'XADD s 2 f v' 'XGROUP CREATE s g 0' 'XREADGROUP GROUP g c STREAMS s >' 'XTRIM s MAXLEN 1'
    before=$(cli 1 XPENDING s g | sed -n 1p)
    cli 1 BGREWRITEAOF >/dev/null
    wait_until grep 'AOF rewrite finished successfully' "$folder/1/log"
    cli 1 DEBUG LOADAOF >/dev/null
    after=$(cli 1 XPENDING s g | sed -n 1p)
    echo "pending entries before and after the reload: $before $after"
    if [ "$before $after" = '2 1' ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  expired-field)
    start_pair
    send 1 'DEBUG SET-ACTIVE-EXPIRE 0' 'HSET h a 1 b 2' 'HEXPIRE h 900 FIELDS 1 a' 'HPEXPIRE h 100 FIELDS 1 b'
    sleep 0.5
    send 1 'HPERSIST h FIELDS 2 a b' 'SELECT 1' 'SET later 1'
    wait_until has_info 2 db1:keys= # The replica has caught up.
    replies=$(cli 2 HEXISTS h b)
    replies="$(cli 1 HEXISTS h b) $replies"
    echo "HEXISTS h b on the master and the replica: $replies"
    if [ "$replies" = '0 1' ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  negative-offset)
    options=(--cluster-enabled no)
    for node in 1 2; do start "$node"; done
    long=$(printf '%070d' 0) # Too long for a listpack.
    send 1 "ZADD k 1 a 2 b 3 c 4 x$long" "ZREM k x$long"
    cli 2 REPLICAOF 127.0.0.1 7001 >/dev/null
    wait_until is_synced 2
    send 1 'ZRANGESTORE d k -inf +inf BYSCORE LIMIT -1 3' 'SELECT 1' 'SET later 1'
    wait_until has_info 2 db1:keys= # The replica has caught up.
    replies="$(cli 1 EXISTS d) $(cli 2 EXISTS d)"
    echo "EXISTS d on the master and the replica: $replies"
    if [ "$replies" = '1 0' ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  silent-bitfield)
    start_pair
    cli 1 BITFIELD k OVERFLOW FAIL INCRBY u8 0 -1 >/dev/null
    cli 1 SET later 1 >/dev/null
    wait_until has_info 2 db0:keys= # The replica has caught up.
    replies="$(cli 1 EXISTS k) $(cli 2 EXISTS k)"
    echo "EXISTS k on the master and the replica: $replies"
    if [ "$replies" = '1 0' ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  paused-expiry)
    options=(--cluster-enabled no)
    start 1
    send 1 'DEBUG SET-ACTIVE-EXPIRE 0' 'SET k 1 PX 1' # Otherwise the expiry cycle may find the key first.
    sleep 0.1
    send 1 MULTI 'CLIENT PAUSE 10 WRITE' 'RPUSH k a' EXEC
    sleep 1
    if [ "$(cli 1 LLEN k 2>&1 || true)" = 0 ]; then
      echo 'the element is lost'
      finish seen 0
    fi
    judge 1 'is not true' 0
    ;;
  early-command)
    start_cluster 2
    attach 2 1
    wait_until is_synced 2
    cli 1 EVAL 'for i = 1, 100000 do redis.call("SET", "{a}" .. i, redis.sha1hex(i)) end' 1 '{a}' >/dev/null
    wait_until has_info 2 db0:keys=100000
    send 2 'SHUTDOWN SAVE'
    wait_until is_gone 2
    options=(--key-load-delay -10) # So that the client surely connects during the load.
    start 2
    exec 3<>/dev/tcp/127.0.0.1/7002
    reply=-LOADING
    while [[ $reply == -LOADING* ]]; do
      printf 'FLUSHALL\r\n' >&3
      read -r reply <&3
    done
    wait_until is_synced 2
    keys="$(cli 1 DBSIZE) $(cli 2 DBSIZE)"
    echo "reply: ${reply%?}; DBSIZE on the master and its replica: $keys"
    if [ "$keys" = '100000 0' ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  uncounted-flush)
    options=(--save '' --repl-ping-replica-period 3600 --repl-timeout 7200) # No PING moves the offset.
    start_pair
    start 3
    cli 3 REPLICAOF 127.0.0.1 7001 >/dev/null
    wait_until is_synced 3
    cli 1 EVAL 'for i = 1, 1000000 do redis.call("SET", i, i) end' 0 >/dev/null
    for node in 2 3; do wait_until has_info "$node" db0:keys=1000000; done
    send 3 'CONFIG SET masterauth wrong' 'CLIENT KILL TYPE master'
    send 1 FLUSHALL &
    for _ in $(seq 1000); do
      if [ "$(cli 2 DBSIZE)" = 0 ]; then break; fi
    done
    cli 2 REPLICAOF NO ONE >/dev/null
    send 3 'REPLICAOF 127.0.0.1 7002' 'CONFIG SET masterauth ""'
    wait_until is_synced 3
    sleep 2
    keys="$(cli 2 DBSIZE) $(cli 3 DBSIZE)"
    echo "DBSIZE on the new master and its replica: $keys"
    if [ "$keys" = '0 1000000' ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  flushed-snapshot)
    options=(--repl-ping-replica-period 3600 --repl-timeout 7200) # No PING moves the offset.
    start_pair
    cli 1 SET a 1 >/dev/null
    wait_until has_info 2 db0:keys=1
    send 2 'CONFIG SET masterauth wrong' 'CLIENT KILL TYPE master'
    send 1 FLUSHALL 'SHUTDOWN NOSAVE'
    wait_until is_gone 1
    start 1
    send 2 'CONFIG SET masterauth ""'
    wait_until is_synced 2
    sleep 2
    keys="$(cli 1 DBSIZE) $(cli 2 DBSIZE)"
    echo "DBSIZE on the master and its replica: $keys"
    if [ "$keys" = '0 1' ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  imported-database)
    options=(--cluster-databases 2)
    start_cluster 3
    # Node 2, the target, gets slot 12182, which has the keys {foo}1 and {foo}2.
    for node in 2 1 3; do cli "$node" CLUSTER SETSLOT 12182 NODE "$(cli 2 CLUSTER MYID)" >/dev/null; done
    attach 3 2
    wait_until is_synced 3
    wait_until has_replica 2
    cli 1 -n 1 SET bar 1 >/dev/null
    cli 2 SET '{foo}1' 1 >/dev/null
    migrate_bar 2
    wait_until owns_bar 2
    cli 2 SET '{foo}2' 1 >/dev/null
    sleep 2
    for node in 2 3; do echo "database 1 of node $node: $(cli "$node" -n 1 KEYS '*' | sort | xargs)"; done
    if [ "$(cli 3 -n 1 KEYS '{foo}2')" = '{foo}2' ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  forgotten-database)
    options=(--cluster-databases 2)
    start_cluster 2
    attach 2 1
    wait_until is_synced 2
    wait_until has_replica 1
    cli 1 -n 1 SET a 1 >/dev/null
    wait_until has_info 2 db1:keys=1
    send 2 'SHUTDOWN SAVE'
    wait_until is_gone 2
    start 2
    wait_until is_synced 2
    cli 1 -n 1 SET b 1 >/dev/null
    sleep 2
    for node in 1 2; do echo "database 1 of node $node: $(cli "$node" -n 1 KEYS '*' | sort | xargs)"; done
    if [ "$(cli 2 KEYS b)" = b ]; then finish seen 0; fi
    finish 'not seen' 1
    ;;
  X-60)
    start_cluster 3
    attach 3 2
    wait_until is_synced 3
    wait_until has_replica 2
    # What node 1 sends node 2 for CLUSTER MIGRATESLOTS. The job's name is any 40 characters.
    id=$(cli 1 CLUSTER MYID) request=$'*10\r\n'
    for word in CLUSTER SYNCSLOTS ESTABLISH SOURCE "$id" NAME "$id" SLOTSRANGE 5061 5061; do
      request+="\$${#word}"$'\r\n'"$word"$'\r\n'
    done
    exec 3<>/dev/tcp/127.0.0.1/7002
    printf %s "${request:0:25}" >&3
    sleep 0.5
    printf %s "${request:25}" >&3
    sleep 2
    judge 3 'inline protocol from primary' 0
    ;;
  undeleted-key)
    start_cluster 2
    attach 2 1
    wait_until is_synced 2
    wait_until has_replica 1
    cli 1 DEBUG SET-ACTIVE-EXPIRE 0 >/dev/null # Otherwise the expiry cycle may find the key first.
    send 1 'SET b 1' 'SET a 1 PX 100'
    wait_until has_info 2 db0:keys=2
    sleep 0.5
    for command in 'SCAN 0' RANDOMKEY; do
      for _ in $(seq 20); do send 1 MULTI "$command" 'GET b' EXEC; done # RANDOMKEY may miss the expired key.
      sleep 1
      keys="$(cli 1 DBSIZE) $(cli 2 DBSIZE)"
      echo "keys on the master and the replica after $command: $keys"
      if [ "$keys" = '2 1' ]; then finish seen 0; fi
    done
    finish 'not seen' 1
    ;;
esac
