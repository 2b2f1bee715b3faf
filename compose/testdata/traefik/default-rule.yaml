# The proxy's rule gives the hosts open.test, guarded.test, chosen.test and private.test. That of named.test is its own.
services:
  proxy:
    image: localhost/traefik:1
    ports: ["80:80"]
    volumes:
      - /run/docker.sock:/var/run/docker.sock
    command:
      - --global.checkNewVersion=false
      - --providers.docker.defaultRule=Host(`{{ index .Labels "host" | default (trimSuffix "-p" .Name) }}.test`)
      - --entrypoints.web.address=:80
      - --entrypoints.lan.address=:81
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.enable=true
  guarded:
    image: localhost/named:1
    hostname: guarded
    expose: [80]
    labels:
      - traefik.http.routers.guarded.middlewares=office
      - traefik.http.middlewares.office.ipallowlist.sourcerange=10.0.0.0/8
  labelled:
    image: localhost/named:1
    hostname: labelled
    labels:
      - host=chosen
      - traefik.http.services.labelled.loadbalancer.server.port=80
  private:
    image: localhost/named:1
    hostname: private
    expose: [80]
    labels:
      - traefik.http.routers.private.entrypoints=lan
  ruled:
    image: localhost/named:1
    hostname: ruled
    expose: [80]
    labels:
      - traefik.http.routers.named.rule=Host(`named.test`)
