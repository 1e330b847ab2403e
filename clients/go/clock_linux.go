package fencepost

import (
	"syscall"
	"time"
	"unsafe"
)

// clockBoottime is CLOCK_BOOTTIME of <linux/time.h>.
const clockBoottime = 7

func systemClock() clock {
	// A sandbox may forbid the system call.
	if _, errno := readBoottime(); errno != 0 {
		return portableClock()
	}
	return func() time.Duration {
		now, errno := readBoottime()
		if errno != 0 {
			panic("fencepost: CLOCK_BOOTTIME can no longer be read: " + errno.Error())
		}
		return now
	}
}

func readBoottime() (time.Duration, syscall.Errno) {
	var now syscall.Timespec
	_, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&now)), 0)
	return time.Duration(now.Nano()), errno
}
