# Prints what is wrong with a cluster that has had time to settle, restarts it, and prints what the restart has changed.
# The caller sets nodes, rounds, is_strict and shutdown. Without options for SHUTDOWN, the masters only reload their data.
ask() { for node in $nodes; do redis-cli -h $node "$@" 2>&1 | tr -d '\r' | grep . | sed "s/^/$node /"; done; }
tables() { ask CLUSTER NODES | sed s/myself,// | cut -d ' ' -f 2,4,5,8- | sort -u; }
data() { echo $(redis-cli -h $1 DEBUG DIGEST) $(redis-cli -h $1 FUNCTION LIST WITHCODE | grep -o 'return [0-9]*' | sort); }
unsettled() {
  table=$(tables)
  test $(echo "$table" | wc -l) = $(echo $nodes | wc -w) || echo "the node tables differ: $table"
  echo "$table" | grep -E 'fail|handshake|noaddr|disconnected'
  ask INFO replication | grep link_status:down
}
inconsistent() {
  ask INFO persistence | grep -E '(_in_progress|_scheduled|loading):1'
  table=$(tables)
  masters=$(echo "$table" | grep -c master)
  # After a failover, two masters without slots can share a shard.
  owners=$(echo "$table" | grep -c 'connected [0-9]')
  first=${nodes%% *}
  slots=$(redis-cli -h $first CLUSTER SLOTS | sort)
  for node in $nodes; do
    test "$(redis-cli -h $node CLUSTER SLOTS | sort)" = "$slots" || echo "CLUSTER SLOTS differs between $first and $node"
    shards=$(redis-cli -h $node CLUSTER SHARDS | grep -c '^slots$')
    test $shards -ge $owners && test $shards -le $masters || echo "$node has $shards shards for $masters masters"
    master=$(redis-cli -h $node ROLE | head -n 2 | tr '\n' ' ' | grep ^slave | cut -d ' ' -f 2)
    test -z "$master" || test "$(data $node)" = "$(data $master)" || echo "$node has other keys or functions than its master"
  done
}
settle() {
  for round in $(seq $rounds); do
    wrong=$(unsettled)
    is_settled=$(test -n "$wrong" || echo yes)
    test -n "$wrong" || wrong=$(inconsistent)
    test -n "$wrong" || break
    sleep 2
  done
  test -z "$is_settled$is_strict" || found=${found:-${wrong:+$1: $wrong}}
}
state() { tables | grep -v handshake | sed -E 's/,fail\?//; s/ (dis)?connected//' | sort -u; for node in $nodes; do echo $node has the data $(data $node); done; }
# A write of a paused client can still be in flight, because TCP repeats it seconds after a partition has ended.
ask CLIENT KILL TYPE normal > /dev/null
settle "after the repairs"
before=$(test -n "$wrong" || state)
if test -n "$shutdown"; then
  for node in $nodes; do redis-cli -h $node SHUTDOWN $shutdown > /dev/null 2>&1 & done
  wait
  sleep 4
elif test -n "$before"; then
  # A replica would refuse the commands of its master while it reloads.
  for node in $(ask INFO replication | grep role:master | cut -d ' ' -f 1); do redis-cli -h $node DEBUG RELOAD > /dev/null 2>&1; done
fi
# A long append-only file can load for as long as a cluster has to settle.
for round in $(seq $rounds); do ask INFO persistence | grep -q loading:1 || break; sleep 2; done
settle "after the restart"
if test -n "$before" && test -z "$wrong"; then
  changed=$( (echo "$before"; state) | sort | uniq -u)
  found=${found:-${changed:+the restart has changed: $changed}}
fi
echo "audit: ${found:-nothing found};"
