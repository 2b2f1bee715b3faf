# A router of a file guards a path.
services:
  proxy:
    image: localhost/traefik:1
    ports: ["80:80", "443:443"]
    volumes:
      - /run/docker.sock:/var/run/docker.sock
      - ./settings/dynamic:/dynamic:ro
    command:
      - --global.checkNewVersion=false
      - --providers.docker
      - --entrypoints.web.address=:80
      - --entrypoints.websecure.address=:443
      - --providers.file.directory=/dynamic
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.http.routers.open.rule=Host(`open.test`)
      - traefik.http.routers.open.middlewares=zip@file
      - traefik.http.routers.filed.rule=Host(`filed.test`)
