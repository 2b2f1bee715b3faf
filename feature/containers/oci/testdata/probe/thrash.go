package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"syscall"
)

// thrash takes as many MiB as its argument says, and then reads a file of 14 MiB for ever, as if that were its program.
func thrash(args []string) {
	const mib, size = 1 << 20, 14 << 20
	must := func(err error) {
		if err != nil {
			panic(err)
		}
	}

	file, err := os.Create("/data")
	must(err)
	for range size / mib {
		_, err := file.Write(make([]byte, mib))
		must(err)
	}
	must(file.Sync())
	data, err := syscall.Mmap(int(file.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_EXEC, syscall.MAP_SHARED)
	must(err)
	must(syscall.Madvise(data, syscall.MADV_RANDOM))

	take, err := strconv.Atoi(args[0])
	must(err)
	_, err = syscall.Mmap(-1, 0, take*mib, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_POPULATE)
	must(err)
	fmt.Println("thrashing")
	for data[rand.N(size)] == 0 {
	}
}
