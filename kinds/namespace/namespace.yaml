kind: Namespace
name: shop
spec:
  quota: {cpu: 4, memory: 8Gi, disk: 100Gi, pods: 20}
  defaults: {cpu: 250m, memory: 256Mi}
