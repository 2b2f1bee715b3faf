# A block for the host itself wins over a handle, and of two handles only one gets the requests.
services:
  proxy:
    image: lucaslorentz/caddy-docker-proxy:2
    ports: ["443:443"]
    labels:
      caddy: unconverted-own.lab.test
      caddy.respond: "403"
  first:
    image: localhost/named:1
    labels:
      caddy: "*.lab.test"
      caddy.@first: host unconverted-second.lab.test
      caddy.handle: "@first"
      caddy.handle.respond: "403"
  unconverted-own:
    image: localhost/named:1
    labels:
      caddy: "*.lab.test"
      caddy.@unconverted-own: host unconverted-own.lab.test
      caddy.handle: "@unconverted-own"
      caddy.handle.reverse_proxy: "{{upstreams 80}}"
  unconverted-second:
    image: localhost/named:1
    labels:
      caddy: "*.lab.test"
      caddy.@unconverted-second: host unconverted-second.lab.test
      caddy.handle: "@unconverted-second"
      caddy.handle.reverse_proxy: "{{upstreams 80}}"
