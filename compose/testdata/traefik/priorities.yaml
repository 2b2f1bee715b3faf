# The priority chooses the router, or else the length of the rule.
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
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.http.routers.open.rule=Host(`open.test`)
      - traefik.http.routers.open.priority=100
      - traefik.http.middlewares.staff.basicauth.users=ada:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=
      - traefik.http.routers.stated.rule=Host(`stated.test`)
      - traefik.http.routers.stated.priority=100
      - traefik.http.routers.stated.middlewares=staff
      - traefik.http.routers.long.rule=Host(`long.test`) || Host(`a-longer-name.test`)
      - traefik.http.routers.long.middlewares=staff
      - traefik.http.routers.prefix.rule=Host(`prefix.test`)
      - traefik.http.routers.guard.rule=Host(`prefix.test`) && PathPrefix(`/admin`)
      - traefik.http.routers.guard.middlewares=staff
  spare:
    image: localhost/named:1
    hostname: spare
    expose: [80]
    labels:
      - traefik.http.routers.fallback.rule=Host(`open.test`)
      - traefik.http.routers.a.rule=Host(`stated.test`) && PathPrefix(`/admin`)
      - traefik.http.routers.b.rule=Host(`long.test`) && PathPrefix(`/admin`)
