services:
  a: {image: "redis:7.0", command: --cluster-enabled yes, volumes: ["data:/data"]}
  b: {image: "redis:7.0", command: --cluster-enabled yes --cluster-announce-ip 10.0.0.9, volumes: ["data:/data"]}
volumes: {data: }
