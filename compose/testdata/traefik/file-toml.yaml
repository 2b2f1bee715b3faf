# All routers with TLS need a client certificate.
services:
  proxy:
    image: localhost/traefik:1
    ports: ["80:80", "443:443"]
    volumes:
      - /run/docker.sock:/var/run/docker.sock
      - ./settings:/settings:ro
    command:
      - --configFile=/settings/traefik.toml
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.http.routers.open.rule=Host(`open.test`)
      - traefik.http.routers.open.entrypoints=web
      - traefik.http.routers.open.middlewares=zip@file
      - traefik.http.routers.mutual.rule=Host(`mutual.test`)
      - traefik.http.routers.mutual.entrypoints=websecure
