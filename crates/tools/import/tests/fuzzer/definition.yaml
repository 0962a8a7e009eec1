id: valkey.cluster-chaos
components: [{id: cluster}]
