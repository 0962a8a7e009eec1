scenario_id: one server
experiment: {id: valkey.rolling-upgrade, inputs: {to_binary: /opt/valkey-9.1/src/valkey-server}}
deployment: {mode: standalone}
