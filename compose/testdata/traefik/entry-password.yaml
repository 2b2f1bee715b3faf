# An entry point asks for a password.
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
      - --entrypoints.websecure.http.tls
      - --entryPoints.websecure.http.middlewares=staff@docker,zip@docker
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.http.routers.open.rule=Host(`open.test`)
      - traefik.http.routers.open.entrypoints=web
      - traefik.http.routers.staff.rule=Host(`staff.test`)
      - traefik.http.routers.staff.entrypoints=websecure
      - traefik.http.middlewares.staff.basicauth.users=ada:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=
      - traefik.http.middlewares.zip.compress=true
