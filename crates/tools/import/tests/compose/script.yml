services:
  a: {image: "redis:7.0", command: --cluster-enabled yes}
  creator:
    image: redis:7.0
    restart: on-failure
    command: >
      sh -c "
      sleep 10 &&
      redis-cli --cluster create a:6379 --cluster-yes > log
      "
  backup:
    image: redis:7.0
    entrypoint: [/bin/backup, --daily]
  job:
    image: redis:7.0
    command: redis-cli -h a PING
    env_file:
      - missing.env
