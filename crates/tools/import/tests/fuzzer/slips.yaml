scenario_id: misspelt keys and values
sede: 5
experiment:
  id: valkey.cluster-chaos
  inputs:
    waves:
      - - {op: kil, target: any}
        - {op: kill, target: valkey-6}
        - {op: kill, signl: SIGTERM}
        - {op: failover, shard: 3}
        - {op: failover, force: yes}
        - {op: failover, delay_s: soon}
        - [op]
      - {op: kill}
deployment:
  mode: cluster
  primaries: 2
  server_config: {cluster-node-timout: 5, maxmemory: lots, cluster-config-save-behavior: sync, loglevel: debug}
  instance_configs: {master: {hz: 10}}
  instance_binaries: {valkey-0: {$ref: artifacts.none.binary}}
