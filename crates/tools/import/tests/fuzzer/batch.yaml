batch_id: nightly
sources:
  - matrix:
      base: {scenario_id: chaos, seed: 1, experiment: {id: valkey.cluster-chaos}, deployment: {mode: cluster}}
      dimensions: {deployment.primaries: [3, 5]}
