# A global option lets the wildcard's answer come first.
services:
  proxy:
    image: lucaslorentz/caddy-docker-proxy:2
    ports: ["443:443"]
    labels:
      caddy_0.order: respond first
      caddy_1: "*.lab.test"
      caddy_1.respond: "403"
  unconverted:
    image: localhost/named:1
    labels:
      caddy: "*.lab.test"
      caddy.@unconverted: host unconverted.lab.test
      caddy.handle: "@unconverted"
      caddy.handle.reverse_proxy: "{{upstreams 80}}"
