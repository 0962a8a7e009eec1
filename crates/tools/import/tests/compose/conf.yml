services:
  a:
    image: redis:7.0
    command: redis-server /etc/redis.conf
    volumes: ["./conf/broken.conf:/etc/redis.conf", "data:/data"]
  b:
    image: redis:7.0
    command: redis-server /etc/redis.conf
    volumes: ["./conf/closed.conf:/etc/redis.conf", "data:/data"]
  c:
    image: redis:7.0
    command: redis-server /etc/redis.conf
    volumes: ["./conf/missing.conf:/etc/redis.conf"]
volumes: {data: {}}
