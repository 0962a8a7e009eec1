services:
  all:
    image: redis:7.0
    comand: redis-server --cluster-enabled yes
  b:
    image: bitnami/redis-cluster:7.0
  c:
    build: .
  d:
    image: redis:7.0
    command: redis-server --cluster-enabled yes --cluster-announce-ip 192.168.1.5 --cluster-announce-port 7001
    networks:
      one: {ipv4_address: 172.20.0.5}
    ports: ["7001:6379"]
    network_mode: host
    deploy: {replicas: 3}
  e:
    image: redis:7.0
    command: redis-server 'open
  f:
    image: redis:7.0
    command: [redis-server, --cluster-enabled, "yes", --daemonize, "yes", --hz]
    volumes: [nowhere:/data, "x"]
    restart: always
    stop_signal: SIGKILL
  g:
    image: redis:${TAG:?which one}
  h:
    image: redis:7.0
    command: redis-server /etc/redis.conf $
networks:
  one: {ipam: {config: [{subnet: 172.19.0.0/16}]}}
configs: {x: {file: y}}
