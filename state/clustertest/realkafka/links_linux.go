package realkafka

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// enter moves the calling goroutine into the namespace for good. Its thread ends with it.
func (ns namespace) enter() error {
	file, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", ns))
	if err != nil {
		return err
	}
	defer file.Close()
	runtime.LockOSThread()
	return unix.Setns(int(file.Fd()), unix.CLONE_NEWNET)
}
