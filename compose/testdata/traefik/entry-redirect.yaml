# An entry point redirects all its requests.
services:
  proxy:
    image: localhost/traefik:1
    ports: ["80:80", "443:443"]
    volumes:
      - /run/docker.sock:/var/run/docker.sock
    command:
      - --global.checkNewVersion=false
      - --providers.docker
      - --entrypoints.web.address=:80
      - --entrypoints.websecure.address=:443
      - --entrypoints.web.http.redirections.entrypoint.to=websecure
      - --entrypoints.websecure.http.tls=true
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.http.routers.open.rule=Host(`open.test`)
  staff:
    image: localhost/named:1
    hostname: staff
    expose: [80]
    labels:
      - traefik.http.routers.plain.rule=Host(`plain.test`)
      - traefik.http.routers.plain.entrypoints=web
