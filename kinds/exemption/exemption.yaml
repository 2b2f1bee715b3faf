kind: Exemption
name: open-project
namespace: shop
spec:
  covers: [namespace/shop]
