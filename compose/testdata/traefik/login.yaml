# A login in front of a service gets some of its paths.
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
      - traefik.http.routers.unconverted.rule=Host(`unconverted.test`)
      - traefik.http.routers.directory.rule=Host(`directory.test`) && PathPrefix(`/admin/`)
      - traefik.http.routers.guarded.rule=Host(`guarded.test`)
      - traefik.http.routers.guarded.middlewares=office
      - traefik.http.middlewares.office.ipallowlist.sourcerange=10.0.0.0/8
      - traefik.http.routers.below.rule=Host(`guarded.test`) && PathPrefix(`/admin/`)
  login:
    image: localhost/named:1
    hostname: login
    expose: [80]
    labels:
      - traefik.http.routers.a.rule=Host(`open.test`) && PathPrefix(`/admin`)
      - traefik.http.routers.b.rule=Host(`unconverted.test`) && (PathPrefix(`/oauth2`) || PathPrefix(`/admin`))
      - traefik.http.routers.c.rule=Host(`directory.test`)
