apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration

# It must start on any computer: without systemd, with swap, with the first version of cgroups, with a full disk, in a container.
cgroupDriver: cgroupfs
failSwapOn: false
failCgroupV1: false
evictionHard:
  memory.available: 100Mi
imageGCHighThresholdPercent: 100
featureGates:
  KubeletInUserNamespace: true

resolvConf: ""
volumePluginDir: /var/lib/plugins
