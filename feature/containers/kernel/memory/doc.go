// Package memory tells how much of a machine's memory its pods may use, and whether the kernel can limit them.
package memory
