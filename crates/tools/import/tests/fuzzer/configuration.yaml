scenario_id: settings that no server takes
experiment: {id: valkey.cluster-chaos}
deployment:
  valkey_binary: /opt/valkey-8.1/src/valkey-server
  server_config: {cluster-node-timout: 5, maxmemory: lots, cluster-config-save-behavior: sync}
