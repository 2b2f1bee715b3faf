# Labels in other spellings, and with mistakes.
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
      - traefik.http.middlewares.staff.basicauth.users=ada:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=
      - traefik.http.routers.spelt.rule=Host(`spelt.test`)
      - traefik.HTTP.Routers.SPELT.Middlewares=staff
      - traefik.http.routers.empty.rule=Host(`empty.test`)
      - traefik.http.routers.empty.middlewares=empty
      - traefik.http.middlewares.empty.ipallowlist.sourcerange=
      - traefik.http.services.open.loadBalancer.server.port=80
  typo:
    image: localhost/named:1
    hostname: typo
    expose: [80]
    labels:
      - traefik.http.routers.typo.rule=Host(`typo.test`)
      - traefik.http.routers.typo.middleware=staff
  old:
    image: localhost/named:1
    hostname: old
    expose: [80]
    labels:
      - traefik.http.routers.old.rule=Host(`old.test`)
      - traefik.enable=False
  one:
    image: localhost/named:1
    hostname: one
    expose: [80]
    labels:
      - traefik.http.routers.unconverted.rule=Host(`unconverted.test`)
      - traefik.http.routers.unconverted.service=open
      - traefik.http.routers.namesake.rule=Host(`namesake.test`)
      - traefik.http.routers.twice.rule=Host(`twice.test`)
      - traefik.http.routers.twice.middlewares=m
      - traefik.http.middlewares.m.compress=true
  two:
    image: localhost/named:1
    hostname: two
    expose: [80]
    labels:
      - traefik.http.routers.namesake.rule=Host(`namesake.test`) && PathPrefix(`/admin`)
      - traefik.http.middlewares.m.compress=false
  apart:
    image: localhost/named:1
    hostname: apart
    expose: [80]
    networks: [back]
    labels:
      - traefik.http.routers.apart.rule=Host(`apart.test`)
networks: {back: {}}
