# The servers listen on IPv4 only, and learn each other's addresses from their connections. The programs are the machine's.
name: cache
x-redis: &redis
  image: localhost/hello:1
  volumes: ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro"]
  tmpfs: [/tmp]
  working_dir: /tmp
  restart: always
services:
  primary:
    <<: *redis
    entrypoint: [/usr/bin/redis-server, --bind, 0.0.0.0, --protected-mode, "no", --repl-diskless-sync-delay, "0"]
    deploy: {placement: {constraints: [node.labels.primary == yes]}}
  replica:
    <<: *redis
    entrypoint: [/usr/bin/redis-server, --bind, 0.0.0.0, --protected-mode, "no", --replicaof, primary, "6379"]
    depends_on: [primary]
    deploy: {placement: {constraints: [node.labels.rest == yes]}}
  sentinel:
    <<: *redis
    entrypoint:
      - /usr/bin/sh
      - -c
      - |
        printf '%s\n' 'bind 0.0.0.0' 'sentinel resolve-hostnames yes' 'sentinel monitor main primary 6379 2' \
          'sentinel down-after-milliseconds main 3000' 'sentinel failover-timeout main 6000' > sentinel.conf
        exec /usr/bin/redis-server sentinel.conf --sentinel
    depends_on: [primary, replica]
    deploy: {replicas: 3, placement: {constraints: [node.labels.rest == yes]}}
