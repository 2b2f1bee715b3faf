http:
  middlewares:
    zip: {compress: {}}
    office: {ipAllowList: {sourceRange: [10.0.0.0/8]}}
    staff: {basicAuth: {users: ["ada:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="]}}
    all: {chain: {middlewares: [zip, staff]}}
  routers:
    admin:
      rule: Host(`filed.test`) && PathPrefix(`/admin`)
      middlewares: [staff]
      service: open-p@docker
tls:
  options:
    modern: {minVersion: VersionTLS13}
    mutual: {clientAuth: {clientAuthType: RequireAnyClientCert}}
