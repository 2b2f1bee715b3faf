# The containers borrow this computer's programs.
x-app: &app
  image: localhost/shop
  environment: {MAIL_TOKEN: "${MAIL_TOKEN}"}
  volumes: ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro"]

services:
  db:
    image: localhost/hello:1
    entrypoint:
      - /usr/bin/sh
      - -c
      - |
        PATH=$$PATH:$$(echo /usr/lib/postgresql/*/bin | tr " " :) NOBODY="setpriv --reuid 65534 --regid 65534 --clear-groups"
        test -d $$PGDATA || { chown 65534 /data && $$NOBODY initdb -N && echo host all all all trust >>$$PGDATA/pg_hba.conf; }
        exec $$NOBODY postgres -h "*" -k "" -c fsync=off
    environment: {PGDATA: /data/pg}
    stop_signal: SIGINT
    healthcheck: {test: [CMD, /usr/bin/sh, -c, "exec /usr/lib/postgresql/*/bin/pg_isready -h localhost -U nobody -d postgres"], interval: 1s, start_period: 1m}
    volumes: ["/usr:/usr:ro", "/bin:/bin:ro", "/lib:/lib:ro", "/lib64:/lib64:ro", "/etc/passwd:/etc/passwd:ro", "data:/data"]

  migrate:
    <<: *app
    command: [/usr/bin/python3, /app/shop.py, migrate]
    depends_on: {db: {condition: service_healthy}}

  web:
    <<: *app
    build: .
    command: [/usr/bin/gunicorn, --chdir, /app, --bind, "[::]:8080", --worker-tmp-dir, /dev/shm, --threads, "4", "shop:app"]
    depends_on: &migrated {db: {condition: service_healthy}, migrate: {condition: service_completed_successfully}}
    healthcheck:
      test: [CMD, /usr/bin/bash, -c, "exec 3<>/dev/tcp/::1/8080 && printf 'GET /health HTTP/1.0\\r\\n\\r\\n' >&3 && /usr/bin/grep -q release <&3"]
      interval: 1s
      start_period: 1m
    deploy: {update_config: {order: start-first}}
    x-share-volumes: true
    volumes: ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro", "uploads:/uploads"]
    x-site: {hosts: ["${COMPOSE_PROJECT_NAME}.example.com"], port: 8080}

  worker:
    <<: *app
    command: [/usr/bin/python3, /app/shop.py, work]
    restart: always
    depends_on: *migrated

  nightly:
    <<: *app
    command: [/usr/bin/python3, /app/shop.py, report]
    x-schedule: "0 2 1 1 *"

volumes: {data: {}, uploads: {}}
