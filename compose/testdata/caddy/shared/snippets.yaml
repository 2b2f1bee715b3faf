services:
  proxy:
    image: lucaslorentz/caddy-docker-proxy:2
    ports: ["443:443"]
    configs: [caddyfile]
    environment: {CADDY_DOCKER_CADDYFILE_PATH: /caddyfile, DOMAIN: lab.test}
    labels:
      caddy_0: (app)
      caddy_0.@{args[0]}: host {args[0]}.{$$DOMAIN}
      caddy_0.handle: "@{args[0]}"
      caddy_0.handle.{block}: ""
      caddy_1: (members)
      caddy_1.forward_auth: login:80
      caddy_1.forward_auth.uri: /verify
      caddy_1.forward_auth.copy_headers: Remote-User
      caddy_2: "*.{$$DOMAIN}"
      caddy_2.import: headers
      caddy_2.handle.respond: "404"
  login:
    image: localhost/named:1
    labels:
      caddy: (to-login)
      caddy.reverse_proxy: "{{upstreams 80}}"
configs:
  caddyfile:
    content: |
      (headers) {
        header {
          X-Frame-Options DENY # for all
        }
      }
      (staff) {
        basic_auth {
          {args[0]} $$2a$$04$$Zt8Vd0cBq5X3qkq1cQ0mUeJ1m1p8m0oQyq9n1S3o6bYw0mJpQm3mG
        }
      }
      (office) {
        @outside not remote_ip 10.0.0.0/8
        respond @outside 403
      }
networks:
  default: {name: edge}
