// Package files reads bounded facts about the files of volumes and containers, and about file locks. A container may change its files at
// any time, and a read of a volume blocks while its disk hangs.
package files
