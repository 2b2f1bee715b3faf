// Package shares mounts directories of NFS and SMB servers for pods.
//
// Any access to such a mount can block for as long as its server is down. So calls run on goroutines that their callers abandon, at most
// one for each mount, and the kernel lets a dying process end them. Only an unmount may wait without that escape, so a child process
// does it.
//
// Each pod has mounts of its own, so that aborting its calls disturbs no other pod. Start with [Mounter].
package shares
