include: [base/agent.yaml]
services:
  web:
    extends: {file: base/common.yaml, service: app}
    env_file: web.env
    environment:
      URL: postgres://shop:${DB_PASSWORD}@main_db/${DB_NAME:-shop}
      KEY: ${API_KEY:-${UNUSED}}
      REGION: ${REGION}
    ports: ["8080:80", "81", "127.0.0.1:82:82"]
    volumes: ["./conf:/conf:ro", "./app.ini:/app.ini", "./uploads:/uploads", /cache]
    configs: [motd]
    links: ["main_db:sql"]
    depends_on: {migrate: {condition: service_completed_successfully}}
    labels:
      traefik.http.routers.web.rule: Host(`shop.example.com`)
      traefik.http.routers.web.tls: "true"
      traefik.http.routers.admin.rule: Host(`admin.example.com`)
      traefik.http.routers.admin.middlewares: auth
      caddy: http://old.example.com
      caddy.reverse_proxy: "{{upstreams 81}}"
    deploy: {resources: {limits: {memory: 64M, cpus: "0.5"}}, update_config: {delay: 5s}}
    x-ipv4-names: true
    storage_opt: {size: 1G}
    cpuset: "0"
  migrate:
    build: .
    init: true
    stdin_open: true
    dns: 192.0.2.53
    cpu_quota: 25000
    annotations: {team: data}
    volumes_from: ["main_db:ro"]
    depends_on: {main_db: {condition: service_healthy}}
  main_db:
    image: postgres:17
    secrets: [password]
    volumes: ["data:/data"]
    ulimits: {memlock: -1}
    logging: {options: {max-size: 1m, max-file: "3"}}
    healthcheck: {test: pg_isready, interval: 5s, start_period: 20s}
  debug: {image: debug, profiles: [debug]}
  proxy: {image: traefik, volumes: ["/var/run/docker.sock:/var/run/docker.sock"]}
volumes: {data: {}}
configs: {motd: {content: hello}}
secrets: {password: {environment: DB_PASSWORD}}
