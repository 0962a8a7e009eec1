# Prints what is wrong with a cluster that has had time to settle, restarts it, and prints what the restart has changed.
# The caller sets nodes, rounds, is_strict and shutdown. Without options for SHUTDOWN, the masters only reload their data.
ask() { for node in $nodes; do redis-cli -h $node "$@" 2>&1 | tr -d '\r' | grep . | sed "s/^/$node /"; done; }
# For each replica of a replica in these rows, the ID of its master.
chained_masters() { for id in $(echo "$1" | grep slave | cut -d ' ' -f 3); do echo "$1" | grep "^$id slave"; done | cut -d ' ' -f 1; }
# A replica is listed with the config epoch of its master. The nodes disagree on it if that master is a replica too (X-5).
tables() {
  rows=$(ask CLUSTER NODES | sed s/myself,// | cut -d ' ' -f 2,4,5,8- | sort -u)
  for id in $(chained_masters "$rows" | sort -u); do rows=$(echo "$rows" | sed -E "s/(slave[^ ]* $id) [0-9]+/\1/" | sort -u); done
  for id in $replicating; do rows=$(echo "$rows" | sed -E "s/($id master[^ ]* -|slave[^ ]* $id) [0-9]+/\1/" | sort -u); done
  echo "$rows"
}
master_nodes() { ask INFO replication | grep role:master | cut -d ' ' -f 1; }
# A master without slots can still replicate, and INFO then calls it a replica until it restarts (X-61).
empty_masters() { ask CLUSTER NODES | grep 'myself,master.*connected$' | cut -d ' ' -f 1; }
cluster_masters() { (master_nodes; empty_masters) | sort -u; }
functions() { redis-cli -h $1 FUNCTION LIST WITHCODE | grep -o 'return [0-9]*' | sort; }
data() { echo $(redis-cli -h $1 DEBUG DIGEST) $(functions $1); }
field() { redis-cli -h $1 INFO replication persistence | tr -d '\r' | grep ^$2: | cut -d : -f 2; }
# Says where something differs. Only a difference in the last round fails the audit, so earlier rounds ask for nothing more.
detail() { test $round != $rounds || printf ': %s' "$("$@" | paste -s -d ';' | sed 's/;/; /g')"; }
with_names() { sed "$(ask CLUSTER MYID | sed -n -E 's,^([^ ]+) ([0-9a-f]{40})$,s/\2/\1/g,p')"; }
# Each version of the first line on which the tables disagree, with a node that has it. If there is none, all lines.
table_difference() {
  id=$(echo "$table" | grep -oE '^[0-9a-f]{40}' | uniq -d | head -n 1)
  ask CLUSTER NODES | sed s/myself,// | grep "^[^ ]* $id" | sed -E 's/ ([0-9a-f]{40}) [^ ]+ ([^ ]+ [^ ]+) [0-9]+ [0-9]+/ lists \1 \2/' | sort -u -k 2 | with_names
}
# CLUSTER SLOTS with one line for each range.
slot_ranges() { redis-cli -h $1 --no-raw CLUSTER SLOTS | sed -E 's/^ *[0-9]+\) +1\) \(integer\)/|/; s/[0-9]+\) //g; s/\((integer|empty array)\)//' | tr '\n|' ' \n' | tr -d '"' | sed -E 's/ +/ /g; s/^ //; s/ $//'; }
# The replicas of a range may come in any order.
range_words() { slot_ranges $1 | awk '{ for (i = 3; i <= NF; i++) print $1, $2, $i }' | sort | uniq -c; }
slots_difference() {
  start=$( (range_words $1; range_words $2) | sort | uniq -u | awk '{ print $2 }' | sort -n | head -n 1)
  test -z "$start" || for one in $1 $2; do echo $one lists "$(slot_ranges $one | grep "^$start " || echo no range from $start)"; done | with_names
}
key_names() { redis-cli -h $1 --no-raw KEYS '*' | grep -o '".*' | sort -u; }
function_lines() { redis-cli -h $1 FUNCTION LIST WITHCODE | grep . | sort -u; }
# The first line that the function $3 prints for only one of two nodes, as the $4 of that node. It fails if there is none.
only_one_has() {
  line=$( ($3 $1; $3 $2) | sort | uniq -u | head -n 1)
  test -n "$line" || return 1
  one=$($3 $1 | grep -qxF -e "$line" && echo $1 || echo $2)
  printf 'only %s has the %s %s\n' "$(redis-cli -h $one CLUSTER MYID | with_names)" "$4" "$line" | cut -c 1-200
}
# Values are compared for the first 1,000 keys whose names the shell can pass on.
other_value() {
  keys=$(key_names $1 | grep -xE '"[0-9A-Za-z_:{}.-]+"' | head -n 1000 | tr -d '"')
  number=$(for one in $1 $2; do redis-cli -h $one DEBUG DIGEST-VALUE $keys | grep -n .; done | sort -n | uniq -u | head -n 1 | cut -d : -f 1)
  test -n "$number" && echo "the key \"$(echo "$keys" | sed -n ${number}p)\" has another value or TTL"
}
data_difference() {
  only_one_has $1 $2 key_names key || only_one_has $1 $2 function_lines 'function line' || other_value $1 $2 || echo the key is unknown
}
without_passwords() { sed -E 's/(has the setting [^ ]*(auth|pass)) ".+"$/\1 (hidden)/'; }
# The first line of the state that has changed, in both versions. A changed role comes before the data that go with it.
restart_difference() {
  subject=$( (echo "$changed" | grep -v ' has the '; echo "$changed") | head -n 1 | sed -E 's/^([^ ]+ (has the (setting [^ ]+|[a-z]+) )?).*/\1/')
  old=$(echo "$before" | grep "^$subject" | without_passwords)
  new=$(echo "$after" | grep "^$subject" | without_passwords)
  echo "${old:-no line}" | with_names | tr '\n' ';'
  echo " afterwards: ${new:-no line}" | with_names | paste -s -d ';'
  one=${subject%% *}
  echo "$counted" | grep "^$one " | while read one own other; do echo "keys in the slots of $one: $own before, $(counts $one | head -n 1) afterwards"; done
}
unsettled() {
  table=$(tables)
  test $(echo "$table" | wc -l) = $(echo $nodes | wc -w) || echo "the node tables differ$(test -z "$is_strict" || detail table_difference)"
  echo "$table" | grep -E 'fail|handshake|noaddr|disconnected'
  ask INFO replication | grep link_status:down
}
inconsistent() {
  ask INFO persistence | grep -E '(_in_progress|_scheduled|loading):1'
  ask PING | grep -v PONG
  table=$(tables)
  masters=$(echo "$table" | grep -c master)
  # After a failover, two masters without slots can share a shard.
  owners=$(echo "$table" | grep -c 'connected [0-9]')
  # A replica of a replica (X-5) can stay behind in its master's former shard: see left-shard in docs/bugs-found.md.
  chained=$(chained_masters "$table" | wc -l)
  first=${nodes%% *}
  slots=$(redis-cli -h $first CLUSTER SLOTS | sort)
  for node in $nodes; do
    test "$(redis-cli -h $node CLUSTER SLOTS | sort)" = "$slots" || echo "CLUSTER SLOTS differs between $first and $node$(detail slots_difference $first $node)"
    shards=$(redis-cli -h $node CLUSTER SHARDS | grep -c '^slots$')
    test $shards -ge $owners && test $shards -le $((masters + chained)) || echo "$node has $shards shards for $masters masters"
    master=$(redis-cli -h $node ROLE | head -n 2 | tr '\n' ' ' | grep ^slave | cut -d ' ' -f 2)
    test -z "$master" || test "$(data $node)" = "$(data $master)" || printf '%s\n' "$node has other keys or functions than its master$(detail data_difference $node $master)"
    test -z "$master" || test "$(field $node master_replid)" = "$(field $master master_replid)" || echo "$node has another replication ID than its master"
    test "$(field $node aof_enabled)" = $(redis-cli -h $node CONFIG GET appendonly | grep -c yes) || echo "the AOF of $node does not follow appendonly"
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
ranges() { redis-cli -h $1 CLUSTER NODES | grep myself | cut -d ' ' -f 9- | tr ' ' '\n' | grep '^[0-9]' | sed -E 's/^([0-9]+)$/\1-\1/' | tr - ' '; }
# The number of keys that a master has in its own slots, and then in other slots. KEYS and COUNTKEYSINSLOT can hide the latter.
counts() {
  redis-cli -h $1 EVAL "local own = 0 for i = 1, #ARGV, 2 do for slot = tonumber(ARGV[i]), tonumber(ARGV[i + 1]) do own = own + redis.call('CLUSTER', 'COUNTKEYSINSLOT', slot) end end return {own, redis.call('DBSIZE') - own}" 0 $(ranges $1)
}
# A digest of the values in a master's own slots. It covers the first 1,000 keys whose names the shell can pass on.
own_values() {
  keys=$(redis-cli -h $1 EVAL "local keys = {} for i = 1, #ARGV, 2 do for slot = tonumber(ARGV[i]), tonumber(ARGV[i + 1]) do local all = redis.call('CLUSTER', 'GETKEYSINSLOT', slot, 1000000) table.sort(all) for _, key in ipairs(all) do if #keys < 1000 and #key < 100 and not key:find('[^0-9A-Za-z_:{}.-]') then keys[#keys + 1] = key end end end end return keys" 0 $(ranges $1))
  redis-cli -h $1 EVAL 'return redis.sha1hex(ARGV[1])' 0 "$keys $(redis-cli -h $1 DEBUG DIGEST-VALUE $keys)"
}
# A node's master is left to the node table. The quotes keep a value with a line break on its line.
settings() { redis-cli -3 --no-raw -h $1 CONFIG GET '*' | cut -d '"' -f 2- | grep -vE '^(replica|slave)of"' | sed "s/\" =>//; s/^/$1 has the setting /"; }
state() {
  tables | grep -v handshake | sed -E 's/,fail\?//; s/ (dis)?connected//' | sort -u
  for node in $(cluster_masters); do echo $node has the data $(data $node); done
  for node in $mixed; do echo $node has the own data $(own_values $node) $(functions $node); done
  test -z "$rewritten" || settings $rewritten
}
# A write of a paused client can still be in flight, because TCP repeats it seconds after a partition has ended.
ask CLIENT KILL TYPE normal > /dev/null
# The message that has promoted such a master has also lowered its config epoch, which other nodes do not follow (EP-09).
replicating=$(for node in $(empty_masters); do test "$(field $node role)" != slave || redis-cli -h $node CLUSTER MYID; done)
settle "after the repairs"
counted=$(test -n "$wrong" || test -z "$shutdown" || for node in $(cluster_masters); do echo $node $(counts $node); done)
mixed=$(echo "$counted" | grep -v ' 0$' | cut -d ' ' -f 1)
# A server that rejects its rewritten redis.conf ends the run with an error. One that stays down for another reason only
# leaves the cluster unsettled, because known weaknesses can prevent a start (X-57).
rewrites=$(test -n "$wrong" || test -z "$shutdown" || ask CONFIG REWRITE)
# Disk faults do not reach redis.conf, so only a read-only file excuses an error in writing it.
found=${found:-$(echo "$rewrites" | grep 'ERR Rewriting config file' | grep -vE 'Permission denied|Read-only file system' | head -n 1)}
# To save time, the settings of only one node are compared.
rewritten=$(echo "$rewrites" | grep ' OK$' | head -n 1 | cut -d ' ' -f 1)
before=$(test -n "$wrong" || state)
if test -n "$shutdown"; then
  for node in $nodes; do redis-cli -h $node SHUTDOWN $shutdown > /dev/null 2>&1 & done
  wait
  sleep 4
elif test -n "$before"; then
  # A replica would refuse the commands of its master while it reloads.
  for node in $(master_nodes); do redis-cli -h $node DEBUG RELOAD > /dev/null 2>&1; done
fi
# A long append-only file can load for as long as a cluster has to settle.
for round in $(seq $rounds); do ask INFO persistence | grep -q loading:1 || break; sleep 2; done
settle "after the restart"
if test -n "$before" && test -z "$wrong"; then
  after=$(state)
  changed=$( (echo "$before"; echo "$after") | sort | uniq -u)
  # A restart may delete a master's keys in slots of others (DV-15). If it has done so, only its own data are compared.
  for node in $mixed; do
    own=$(echo "$counted" | grep "^$node " | cut -d ' ' -f 2)
    test "$(echo $(counts $node))" != "$own 0" || changed=$(echo "$changed" | grep -v "^$node has the data")
  done
  test -n "$found" || test -z "$changed" || found="the restart has changed: $(restart_difference)"
fi
printf '%s\n' "audit: ${found:-nothing found};"
