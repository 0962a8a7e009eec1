#!/bin/sh
# Gathers the input for `rcsim doctor` from every node of a cluster. It writes nothing, and prints no keys or
# passwords. Its arguments are the command that reaches one node:
#   sh collect.sh redis-cli -h 10.0.0.1 -p 6379 --tls --cacert ca.crt > cluster.txt
#   sh collect.sh kubectl exec redis-0 -- redis-cli > cluster.txt
# NODES='10.0.0.7:6379 10.0.0.8:6379' adds nodes that are new, or at an address that the others do not know.
# A node that evicts keys at its maxmemory does so to make room for any command. Such a node gets only the first three
# commands, unless EVEN_IF_FULL=yes.
set -f
[ $# -gt 0 ] || set -- redis-cli
limit=
if command -v timeout >/dev/null; then limit='timeout 10'; fi
settings='CONFIG GET save stop-writes-on-bgsave-error min-replicas-to-write replica-ignore-maxmemory import-mode
  proto-max-bulk-len client-query-buffer-limit repl-diskless-load'

# Writes nothing. But without the flag no-writes, a node refuses or delays this script whenever it would a write.
# The word of its reply must not be in its text, which the error for an unknown command quotes.
write_test='#!lua
return string.lower("ACCEPTED")'

# Counts a node's keys in slots that its shard neither owns nor imports, in all databases, and finds the longest runs of
# its own slots without keys. It is a script so that no write comes between the counts; it blocks the node for some
# milliseconds for each database that has keys.
count_keys='local own, filled, foreign, slots = {}, {}, 0, {}
local nodes = "\n" .. redis.call("CLUSTER", "NODES")
local master = nodes:match("myself,slave%S* (%x+)") or nodes:match("\n(%x+) %S+ myself")
local line = nodes:match("\n" .. master .. string.rep(" %S+", 7) .. "([^\n]*)")
for word in line:gmatch("%S+") do
  local first = word:match("^%d+") or word:match("^%[(%d+)%-<")
  if first then
    for slot = tonumber(first), tonumber(word:match("^%d+%-(%d+)") or first) do
      own[slot] = own[slot] or (word:match("^%d") and "owned" or "imported")
    end
  end
end
for db, keys in redis.call("INFO", "keyspace"):gmatch("db(%d+):keys=(%d+)") do
  redis.call("SELECT", db)
  for slot in pairs(own) do
    local count = redis.call("CLUSTER", "COUNTKEYSINSLOT", slot)
    keys = keys - count
    if count ~= 0 then filled[slot] = true end
  end
  foreign = foreign + keys
  for slot = 0, tonumber(keys) == 0 and -1 or 16383 do
    local count = own[slot] and 0 or redis.call("CLUSTER", "COUNTKEYSINSLOT", slot)
    if count ~= 0 then table.insert(slots, slot .. "=" .. count) end
  end
end
local used, runs, first, last, length = 0, {}, 0, 0, 0
for slot = 0, 16384 do
  if own[slot] == "owned" and not filled[slot] then
    first, last, length = length == 0 and slot or first, slot, length + 1
  elseif own[slot] == "owned" or slot == 16384 then
    used = used + (filled[slot] and 1 or 0)
    if length > (runs[16] and runs[16][1] or 0) then
      local place = 1
      while runs[place] and runs[place][1] >= length do place = place + 1 end
      table.insert(runs, place, {length, first .. "-" .. last})
      runs[17] = nil
    end
    length = 0
  end
end
for place, run in ipairs(runs) do runs[place] = run[2] end
return "\nrcsim_foreign_keys:" .. foreign .. "\nrcsim_foreign_slots:" .. table.concat(slots, ",")
  .. "\nrcsim_filled_slots:" .. used .. "\nrcsim_empty_slots:" .. table.concat(runs, ",") .. "\n"'

# Puts CLUSTER SHARDS on one line: for each shard, the start of each node ID with the last offset heard from that node.
# shellcheck disable=SC2016 # a program of awk
list_offsets='$0 == "nodes" { list = list ";" }
  name == "id" { id = substr($0, 1, 16) }
  name == "replication-offset" { list = list id "=" $0 "," }
  { name = $0 }
  END { print "rcsim_offsets:" list }'

# Whether the node has less room than the scripts above take at their first run, and would evict keys for them.
# shellcheck disable=SC2016 # a program of awk
is_nearly_full='$1 == "used_memory" { used = $2 } $1 == "maxmemory" { most = $2 } $1 == "maxmemory_policy" { policy = $2 }
  $1 == "role" { role = $2 }
  END { exit !(role == "master" && most > 0 && policy != "noeviction" && used + 1000000 > most) }'

ask() {
  $limit "$@" 2>&1 </dev/null
}

# The arguments are the command that reaches the node.
# shellcheck disable=SC2086 # $settings holds several words
ask_node() {
  table=$(ask "$@" CLUSTER NODES)
  status=$?
  printf '%s\n' "$table"
  [ "$status" -eq 0 ] || return 0
  info=$(ask "$@" CLUSTER INFO && ask "$@" INFO)
  status=$?
  printf '%s\n' "$info"
  [ "$status" -eq 0 ] || return 0
  if [ "${EVEN_IF_FULL:-}" != yes ] && printf '%s\n' "$info" | tr -d '\r' | awk -F : "$is_nearly_full"; then
    echo rcsim_spared:yes
    return 0
  fi
  ask "$@" CONFIG GET 'cluster-*' || return 0
  ask "$@" $settings || return 0
  case $table in *myself*) ;; *) return 0 ;; esac
  ask "$@" ACL LIST | sed 's/ #[0-9a-f]*//g'
  # The line of INFO is always there, so a missing line of CONFIG RESETSTAT means that it has not run.
  ask "$@" INFO commandstats |
    grep -e '^cmdstat_flush' -e '^cmdstat_cluster.failover' -e '^cmdstat_config.resetstat' -e '^cmdstat_info:'
  case $table in *,fail* | *disconnected*) ask "$@" CLUSTER SHARDS | tr -d '\r' | awk "$list_offsets" ;; esac
  case $info in *master_link_status:up*) return 0 ;; esac
  ask "$@" EVAL_RO "$count_keys" 0
  case $table in *myself,master*) ;; *) return 0 ;; esac
  # Without a time limit, a node that has paused writes would stop the script.
  [ -n "$limit" ] || return 0
  printf 'rcsim_write_test:%s\n' "$({ ask "$@" EVAL "$write_test" 0 || echo "exit $?"; } | tr '\r\n' '  ')"
}

asked=' '
next="first ${NODES:-}"
while [ -n "$next" ]; do
  round=$next
  next=
  for node in $round; do
    case $asked in *" $node "*) continue ;; esac
    asked="$asked$node "
    where=
    [ "$node" = first ] || where="-h ${node%:*} -p ${node##*:}"
    # shellcheck disable=SC2086 # $where holds several words
    reply=$(ask_node "$@" $where | tr -d '\r')
    printf '=== rcsim node %s\n%s\n' "$node" "$reply"
    next="$next$(printf '%s\n' "$reply" | awk '
      length($1) == 40 && NF >= 8 && $2 !~ /^:/ && $3 !~ /handshake/ { sub(/[@,].*/, "", $2); printf " %s", $2 }
      sub(/^master_host:/, "") { host = $0 }
      sub(/^master_port:/, "") && host != "" { printf " %s:%s", host, $0 }')"
  done
done
