# Variables select the containers.
services:
  proxy:
    image: localhost/traefik:1
    ports: ["80:80", "443:443"]
    volumes:
      - /run/docker.sock:/var/run/docker.sock
    environment:
      - TRAEFIK_GLOBAL_CHECKNEWVERSION=false
      - TRAEFIK_PROVIDERS_DOCKER_EXPOSEDBYDEFAULT=False
      - TRAEFIK_PROVIDERS_DOCKER_CONSTRAINTS=!(Label(`zone`, `lan`) || LabelRegex(`zone`, `^vpn`))
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.http.routers.open.rule=Host(`open.test`)
      - traefik.Enable=1
  unset:
    image: localhost/named:1
    hostname: unset
    expose: [80]
    labels:
      - traefik.http.routers.unset.rule=Host(`unset.test`)
  zero:
    image: localhost/named:1
    hostname: zero
    expose: [80]
    labels:
      - traefik.http.routers.zero.rule=Host(`zero.test`)
      - traefik.enable=0
  invalid:
    image: localhost/named:1
    hostname: invalid
    expose: [80]
    labels:
      - traefik.http.routers.invalid.rule=Host(`invalid.test`)
      - traefik.enable=no
  vpn:
    image: localhost/named:1
    hostname: vpn
    expose: [80]
    labels:
      - traefik.http.routers.vpn.rule=Host(`vpn.test`)
      - traefik.enable=true
      - zone=vpn2
