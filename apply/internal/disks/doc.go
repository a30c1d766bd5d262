// Package disks tracks the free space of log dirs during a run, and the copies that claim that space. It
// also chooses the log dir of each new replica. Package moves decides what to do if a copy does not fit.
package disks
