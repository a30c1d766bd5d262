// Package logdirs decides whether new replicas fit on the disks, and chooses their log dirs. All sizes are bytes.
//
//	fit.go      whether one copy fits into a log dir, for both planning and apply; read it first
//	broker.go   log dirs for replicas that arrive on a broker or leave a draining log dir
//	balance.go  moves that even out the log dirs of a broker
//	order.go    an order of the moves in which all copies fit
//	ledger.go   the free space during a simulated apply, and which moves must wait for space
package logdirs
