services:
  proxy:
    image: localhost/traefik:1
    ports: ["80:80", "443:443"]
    volumes:
      - /run/docker.sock:/var/run/docker.sock
      - ./rules:/rules:ro
    command:
      - --global.checkNewVersion=false
      - --providers.docker.exposedByDefault=false
      - --providers.file.directory=/rules
      - --entrypoints.web.address=:80
      - --entrypoints.websecure.address=:443
      - --entrypoints.websecure.http.tls=true
      - --entrypoints.lan.address=:81
    labels:
      - traefik.enable=true
      - traefik.http.middlewares.login.forwardauth.address=http://login/verify
      - traefik.http.routers.twice.rule=Host(`other.test`)
  login:
    image: localhost/named:1
    hostname: login
    expose: [80]
networks:
  default: {name: edge}
