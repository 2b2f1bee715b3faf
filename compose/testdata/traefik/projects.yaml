# The proxy, its middlewares and its login are in another project.
services:
  open:
    image: localhost/named:1
    hostname: open
    expose: [80]
    labels:
      - traefik.enable=true
      - traefik.http.routers.open.rule=Host(`open.test`)
      - traefik.http.routers.open.middlewares=public@file
      - traefik.http.routers.staff.rule=Host(`staff.test`)
      - traefik.http.routers.staff.middlewares=staff@file
      - traefik.http.routers.bypass.rule=Host(`staff.test`) && Header(`Key`, `secret`)
      - traefik.http.routers.bypass.middlewares=public@file
      - traefik.http.routers.members.rule=Host(`members.test`)
      - traefik.http.routers.members.middlewares=login@docker
      - traefik.http.routers.lan.rule=Host(`lan.test`)
      - traefik.http.routers.lan.entrypoints=lan
      - traefik.http.routers.twice.rule=Host(`twice.test`)
  hidden:
    image: localhost/named:1
    hostname: hidden
    expose: [80]
    labels:
      - traefik.http.routers.hidden.rule=Host(`hidden.test`)
networks:
  default: {name: edge, external: true}
