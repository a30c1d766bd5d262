package realkafka

import "syscall"

// ownGroup returns attributes that put a process into its own process group, so that Ctrl-C reaches
// only the test. They also make the kernel kill the process when the test ends.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
