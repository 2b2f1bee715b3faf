# A file replaces the flags, and names further files.
services:
  proxy:
    image: localhost/traefik:1
    ports: ["80:80", "443:443"]
    volumes:
      - /run/docker.sock:/var/run/docker.sock
      - ./settings/traefik.yml:/etc/traefik/traefik.yml:ro
      - ./settings/dynamic:/dynamic:ro
    command:
      - --providers.docker.exposedByDefault=true
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.enable=true
      - traefik.http.routers.open.rule=Host(`open.test`)
      - traefik.http.routers.open.entrypoints=websecure
      - traefik.http.routers.open.middlewares=zip@file
      - traefik.http.routers.open.tls.options=modern@file
      - traefik.http.routers.office.rule=Host(`office.test`)
      - traefik.http.routers.office.entrypoints=web
      - traefik.http.routers.staff.rule=Host(`staff.test`)
      - traefik.http.routers.staff.entrypoints=websecure
      - traefik.http.routers.staff.middlewares=all@file
      - traefik.http.routers.mutual.rule=Host(`mutual.test`)
      - traefik.http.routers.mutual.entrypoints=websecure
      - traefik.http.routers.mutual.tls.options=mutual@file
  unset:
    image: localhost/named:1
    hostname: unset
    expose: [80]
    labels:
      - traefik.http.routers.unset.rule=Host(`unset.test`)
