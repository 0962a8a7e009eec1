services:
  a: &a {image: "redis:7.0", command: --cluster-enabled yes, networks: [left], volumes: ["data:/data"]}
  b: {<<: *a, networks: [right]}
  c: {<<: *a, networks: [nowhere]}
networks: {left: , right: }
volumes: {data: }
