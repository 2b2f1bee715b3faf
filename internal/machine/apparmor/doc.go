// Package apparmor loads the AppArmor profile of containers into the kernel.
//
// The profile follows the policy of containerd's default, and a test compares the two. containerd's own loader uses text/template,
// which would make the program 8 MB larger. A machine that can't load the profile runs its containers without it.
package apparmor
