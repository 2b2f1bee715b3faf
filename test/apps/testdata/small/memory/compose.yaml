# The programs size their heaps by the limit that they read from /sys/fs/cgroup.
name: mem
services:
  plain: {image: "localhost/zookeeper:1", mem_limit: 256m, command: java -cp /classes Churn}
  node: {image: "localhost/clients:1", mem_limit: 256m, command: [node, -p, "[process.constrainedMemory(), v8.getHeapStatistics().heap_size_limit / 2**20]"]}
