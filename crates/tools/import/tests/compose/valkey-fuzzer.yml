scenario_id: a file for another command
experiment: {id: valkey.cluster-chaos}
