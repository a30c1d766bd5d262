//go:build !linux

package realkafka

import "syscall"

// ownGroup leaves the process in the test's process group. This system cannot kill a process when
// its parent ends, but this way Ctrl-C at least ends both.
func ownGroup() *syscall.SysProcAttr { return nil }
