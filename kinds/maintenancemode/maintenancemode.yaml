kind: MaintenanceMode
name: project
namespace: shop
spec:
  retryAfter: 30m
  admit: [203.0.113.7]
