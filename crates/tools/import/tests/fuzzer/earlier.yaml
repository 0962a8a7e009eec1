scenario_id: slips of the earlier format
cluster: {num_shards: 3, replicas: 1}
operations:
  - {type: reshard, target_node: shard-0-primary}
  - {type: failover, target_node: shard-3-primary, parameters: {forced: true}}
  - {type: failover}
chaos: {type: network, target_selection: {strategy: specific}}
