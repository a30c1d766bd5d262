package realkafka

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// enter moves the calling goroutine into the namespace for the rest of its life. The goroutine
// stays locked to its thread, so no other goroutine runs in the namespace.
func (ns namespace) enter() error {
	file, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", ns))
	if err != nil {
		return err
	}
	defer file.Close()
	runtime.LockOSThread()
	return unix.Setns(int(file.Fd()), unix.CLONE_NEWNET)
}
