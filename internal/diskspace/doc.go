// Package diskspace has the rules for free disk space, so that placement, the estimate, apply and
// findings agree on whether a copy fits and on when a disk is nearly full.
package diskspace
