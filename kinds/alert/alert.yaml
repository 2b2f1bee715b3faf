kind: Alert
name: ops
spec: {ntfy: "${secret/alerts:url}"}
