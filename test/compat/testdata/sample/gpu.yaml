cdiVersion: 0.6.0
kind: example.com/gpu
devices: [{name: "0", containerEdits: {deviceNodes: [{path: /dev/gpu0, hostPath: /dev/null}]}}]
