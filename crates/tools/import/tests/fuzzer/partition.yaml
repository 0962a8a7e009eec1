scenario_id: the wrong nodes
experiment: {id: valkey.cluster-partition, inputs: {isolate: valkey-2, successor: valkey-5}}
