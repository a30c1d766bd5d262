package command

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/procfs"

	"ballast/internal/waits"
)

// This file lets `kubectl exec POD -- ballast pause` finish. That command asks the job for the lock, so the job ends.
// But the container ends with its job, and the kernel then kills all of its other processes.

// stopCommands are the commands with which an operator stops or releases a job.
var stopCommands = []string{"pause", "unpause", "cancel"}

// awaitStopCommands waits until no stop command that has joined this process's container is left, or ctx ends. The
// caller must have released the lock. Outside of a container, and without /proc, it returns at once.
func awaitStopCommands(ctx context.Context) {
	const limit, interval = 10 * time.Minute, 100 * time.Millisecond // Nobody may ever answer the prompt of a cancel.
	self, err := procfs.Self()
	if err != nil || firstAncestor(self.PID) != 1 {
		return
	}
	program, _ := self.Comm()
	isJoinedStop := func(p procfs.Proc) bool {
		if name, _ := p.Comm(); name != program {
			return false
		}
		args, _ := p.CmdLine()
		isStop := slices.ContainsFunc(args, func(arg string) bool { return slices.Contains(stopCommands, arg) })
		return isStop && firstAncestor(p.PID) != 1
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		all, _ := procfs.AllProcs()
		if !slices.ContainsFunc(all, isJoinedStop) || waits.Sleep(ctx, interval) != nil {
			return
		}
	}
}

// firstAncestor returns the oldest visible ancestor of a process. That is process 1, unless the process or one of its
// ancestors has joined the container from outside.
func firstAncestor(pid int) int {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return pid
	}
	stat, err := p.Stat()
	if err != nil || stat.PPID == 0 {
		return pid
	}
	return firstAncestor(stat.PPID)
}
