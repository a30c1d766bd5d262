// Package parallel shares computations among all processors.
package lists

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// InParallel calls do with each number below n, in any order, and returns when all calls have ended.
// Calls must not write what others use.
func InParallel(n int, do func(i int)) {
	var taken atomic.Int64
	var workers sync.WaitGroup
	for range min(n, runtime.GOMAXPROCS(0)) {
		workers.Go(func() {
			for i := int(taken.Add(1)) - 1; i < n; i = int(taken.Add(1)) - 1 {
				do(i)
			}
		})
	}
	workers.Wait()
}
