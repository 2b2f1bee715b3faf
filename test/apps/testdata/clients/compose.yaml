name: cl
services:
  web:
    image: localhost/nginx:1
    volumes: ["../acl/web.conf:/etc/nginx/conf.d/web.conf:ro"]
  redis: {image: "localhost/redis:1"}
  plain: {image: "localhost/clients:1", init: true, volumes: ["./try.sh:/try.sh:ro"]}
  many: {image: "localhost/clients:1", init: true, volumes: ["./try.sh:/try.sh:ro"], deploy: {replicas: 2}}
  java: {image: "localhost/zookeeper:1", init: true, command: sleep infinity}
