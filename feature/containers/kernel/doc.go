// Package kernel gives containers the features of the machine's kernel.
//
// [LoadAppArmor] loads their AppArmor profile. [DeviceNodes] and [CDI] find the machine's devices. [MemoryForPods] says how much memory
// pods may use. [ReadStall] says for how long no process of a cgroup could work, for lack of a resource.
package kernel
