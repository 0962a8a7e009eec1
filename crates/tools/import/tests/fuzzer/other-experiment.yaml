scenario_id: persistence
experiment: {id: valkey.aof-durability}
deployment: {mode: standalone}
