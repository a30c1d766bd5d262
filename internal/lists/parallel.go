package lists

import (
	"sync"
	"sync/atomic"
)

// InParallel calls a function with each number from 0 to n-1, with up to limit calls at the same time. It returns
// when all calls have ended. A call must not write data that another call uses.
func InParallel(n, limit int, do func(i int)) {
	var taken atomic.Int64
	takeNext := func() int { return int(taken.Add(1)) - 1 }
	var workers sync.WaitGroup
	for range min(n, limit) {
		workers.Go(func() {
			for i := takeNext(); i < n; i = takeNext() {
				do(i)
			}
		})
	}
	workers.Wait()
}
