package lists

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// InParallel calls a function with each number from 0 to n-1, on as many goroutines as there are
// processors. It returns when all calls have ended. A call must not write data that another call
// uses.
func InParallel(n int, do func(i int)) {
	var taken atomic.Int64
	takeNext := func() int { return int(taken.Add(1)) - 1 }
	var workers sync.WaitGroup
	for range min(n, runtime.GOMAXPROCS(0)) {
		workers.Go(func() {
			for i := takeNext(); i < n; i = takeNext() {
				do(i)
			}
		})
	}
	workers.Wait()
}
