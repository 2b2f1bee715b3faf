global: {checkNewVersion: false}
providers:
  docker: {exposedByDefault: false}
  file: {directory: /dynamic}
entryPoints:
  web:
    address: ":80"
    http: {middlewares: [office@file]}
  websecure:
    address: ":443"
    http: {tls: {}}
