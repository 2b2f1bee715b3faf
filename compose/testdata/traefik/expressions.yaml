# Rules with brackets and alternatives, and redirects by patterns.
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
      - traefik.http.routers.both.rule=(host(`one.test`) || HOST(`two.test`))
      - traefik.http.routers.guard.rule=PathPrefix(`/admin`) && (Host(`one.test`) || Host(`two.test`))
      - traefik.http.routers.guard.middlewares=staff
      - traefik.http.routers.front.rule=Host(`front.test`)
      - traefik.http.routers.front.middlewares=front
      - traefik.http.middlewares.front.redirectRegex.regex=^https?://([^/]+)/?$$
      - traefik.http.middlewares.front.redirectRegex.replacement=http://$${1}/admin/
      - traefik.http.routers.moved.rule=Host(`moved.test`)
      - traefik.http.routers.moved.middlewares=moved
      - traefik.http.middlewares.moved.redirectRegex.regex=^http://moved.test/admin(/.*)?$$
      - traefik.http.middlewares.moved.redirectRegex.replacement=http://open.test/new$${1}
      - traefik.http.routers.unconverted.rule=Host(`unconverted.test`)
      - traefik.http.routers.unconverted.middlewares=hidden
      - traefik.http.middlewares.hidden.redirectRegex.regex=/admin.*
      - traefik.http.middlewares.hidden.redirectRegex.replacement=/
  spare:
    image: localhost/named:1
    hostname: spare
    expose: [80]
    labels:
      - traefik.http.routers.spare.rule=Host(`spare.test`) || Host(`open.test`) && PathPrefix(`/admin/`)
