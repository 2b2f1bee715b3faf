# Entry points at the loopback, at another port, and at none.
services:
  proxy:
    image: localhost/traefik:1
    ports: ["80:80", "127.0.0.1:443:443", "127.0.0.1:9000:9000", "9001:9001"]
    volumes:
      - /run/docker.sock:/var/run/docker.sock
    command:
      - --global.checkNewVersion=false
      - --providers.docker
      - --entrypoints.web.address=:80
      - --entrypoints.websecure.address=:443
      - --entrypoints.local.address=:9000
      - --entrypoints.side.address=:9001
      - --entrypoints.inner.address=:9002
      - --entrypoints.inner.asDefault=true
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.http.routers.open.rule=Host(`open.test`)
      - traefik.http.routers.open.entrypoints=web,local
  staff:
    image: localhost/named:1
    hostname: staff
    expose: [80]
    labels:
      - traefik.http.routers.twin.rule=Host(`open.test`)
      - traefik.http.routers.twin.entrypoints=local
      - traefik.http.routers.path.rule=Host(`open.test`) && PathPrefix(`/admin`)
      - traefik.http.routers.path.entrypoints=local
      - traefik.http.routers.local.rule=Host(`local.test`)
      - traefik.http.routers.local.entrypoints=local
      - traefik.http.routers.side.rule=Host(`side.test`)
      - traefik.http.routers.side.entrypoints=side
      - traefik.http.routers.inner.rule=Host(`inner.test`)
      - traefik.http.routers.inner.entrypoints=inner
      - traefik.http.routers.undefined.rule=Host(`undefined.test`)
      - traefik.http.routers.undefined.entrypoints=undefined
      - traefik.http.routers.secure.rule=Host(`secure.test`)
      - traefik.http.routers.secure.entrypoints=websecure
      - traefik.http.routers.secure.tls=true
      - traefik.http.routers.default.rule=Host(`default.test`)
