scenario_id: operations that wait for each other
experiment:
  id: valkey.cluster-chaos
  inputs:
    waves: [[{op: kill, after: 1}, {op: failover, after: 0}, {op: kill, after: 7}]]
