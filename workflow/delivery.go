package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"ballast/apply/journal"
	"ballast/internal/waits"
	"ballast/workflow/forge"
	"ballast/workflow/merge"
)

const (
	// postInterval is the time between two looks at a run. A run that is over sooner posts each result only once.
	postInterval = 2 * time.Second
	// After a failure, the interval starts at firstRetry and doubles up to lastRetry.
	firstRetry, lastRetry = 15 * time.Second, 10 * time.Minute
	// Work in progress gets a comment if its estimate is at least longWork, or once half of that has passed.
	longWork = time.Minute
	// After its run, a job waits for the forge for waitWithLock, and records what was delivered. It then releases the
	// lock, and continues to post for waitWithoutLock. The next job finds those comments, and records them.
	waitWithLock, waitWithoutLock = 4 * time.Second, 20 * time.Second
	// A forge can name a commit's pull request only some time after the merge. So jobs ask until maxForgeLag has passed.
	maxForgeLag = time.Hour
	// maxAskedAgain limits the commits that one job asks about repeatedly. A push of many must not reach the rate limit.
	maxAskedAgain = 5
)

// delivery posts the results of one job from a goroutine of its own, so that the forge cannot delay the run. The run
// only leaves its latest progress here. The goroutine must read nothing else that the run writes, such as the journal.
type delivery struct {
	Comments
	client *forge.Client
	// invocation is the result of workspace.detached.
	invocation Invocation
	// merges has the commits that wait for a result, the oldest first.
	merges []journal.Merge
	// checkAncestor is git.Checkout.CheckAncestor.
	checkAncestor func(ctx context.Context, commit string) error
	// began is the time of all results of this job. The job had the lock then. If it loses the lock and continues, its
	// results are still older than those of the next job.
	began time.Time

	latest atomic.Pointer[progress]
	// runEnded is closed once latest is final, at the time ended. triedOnce is closed once each final result has had
	// one try, and done once the goroutine has set err and missed, and has returned.
	runEnded, triedOnce, done chan struct{}
	ended                     time.Time
	missed                    misses
	err                       error
	cancel                    context.CancelFunc

	// requestOf has the forge's responses. shown has the merge.Result.State that each pull request has got during the run.
	// isTried marks the ranges of merges whose final result was sent. Only the goroutine uses these three.
	requestOf map[lookup]int
	shown     map[int]string
	isTried   map[[2]int]bool

	mutex sync.Mutex
	// isDelivered marks the commits that can leave the cursor.
	isDelivered map[string]bool
}

// misses has the commits for which the forge names no pull request, the newest first.
type misses struct {
	// kept has those that later jobs ask about.
	kept []string
	// fresh has the new commits with changes, and givenUp the commits with changes that leave the cursor.
	fresh, givenUp []string
}

// progress is what a job knows at one moment.
type progress struct {
	merge.JobState
	applied Applied
}

// start starts the goroutine. The caller must call finish, and then close.
func (d *delivery) start(ctx context.Context) {
	d.began = time.Now()
	d.runEnded, d.triedOnce, d.done = make(chan struct{}), make(chan struct{}), make(chan struct{})
	d.requestOf, d.shown, d.isDelivered = map[lookup]int{}, map[int]string{}, map[string]bool{}
	d.isTried = map[[2]int]bool{}
	ctx, d.cancel = context.WithCancel(context.WithoutCancel(ctx)) // An interrupted job has results, too.
	go func() {
		defer close(d.done)
		d.followRun(ctx)
		d.forgetMisses()
		d.missed, d.err = d.post(ctx, d.latest.Load(), true)
		close(d.triedOnce)
		d.awaitRequests(ctx)
	}()
}

// awaitRequests asks again for the pull requests of new commits, and posts their results. It needs no lock.
func (d *delivery) awaitRequests(ctx context.Context) {
	for len(d.missed.fresh) > 0 && !forge.IsUnavailable(d.err) && pauseBefore(ctx, d.ended.Add(d.RequestWait)) {
		newest := d.missed.kept[:min(len(d.missed.kept), maxAskedAgain)]
		maps.DeleteFunc(d.requestOf, func(l lookup, number int) bool {
			maySplitRequest := l.later != 0
			return number == 0 && (maySplitRequest || slices.Contains(newest, l.commit))
		})
		missed, err := d.post(ctx, d.latest.Load(), true)
		if err != nil && ctx.Err() != nil {
			return
		}
		d.missed = missed
		if !errors.Is(err, forge.ErrNewerResult) { // The next job may already be running.
			d.err = cmp.Or(d.err, err)
		}
	}
}

// pauseBefore waits between two questions to the forge. It returns false if the deadline has passed, or if ctx ends.
func pauseBefore(ctx context.Context, deadline time.Time) bool {
	left := time.Until(deadline)
	return left > 0 && waits.Sleep(ctx, min(postInterval, left)) == nil
}

// update stores the progress of the run. It never waits.
func (d *delivery) update(job merge.JobState, applied Applied) {
	d.latest.Store(&progress{JobState: job, applied: applied})
}

// finish posts the results of the ended run, and returns the commits that were delivered within LockWait.
func (d *delivery) finish(job merge.JobState, applied Applied) (isDelivered map[string]bool) {
	d.update(job, applied)
	d.ended = time.Now()
	close(d.runEnded)
	select {
	case <-d.triedOnce:
	case <-time.After(cmp.Or(d.LockWait, waitWithLock)):
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return maps.Clone(d.isDelivered)
}

// close ends the goroutine once its time is over, or as soon as ctx ends. It returns why a result was not posted.
func (d *delivery) close(ctx context.Context) error {
	unused := max(0, waitWithLock-time.Since(d.ended))
	select {
	case <-d.done:
	case <-ctx.Done():
	case <-time.After(unused + waitWithoutLock):
	}
	d.cancel()
	<-d.done
	return d.err
}

// followRun posts early results until the run ends. It reports no error, because the final results make up for it.
func (d *delivery) followRun(ctx context.Context) {
	var posted *progress
	isLong, becomesLong := false, time.After(longWork/2)
	for pause := postInterval; ; {
		select {
		case <-d.runEnded:
			return
		case <-becomesLong:
			isLong, posted = true, nil
			d.forgetMisses()
		case <-time.After(pause):
		}
		p := d.latest.Load()
		if p == nil || p == posted || p.After != nil {
			continue
		}
		if _, err := d.post(ctx, p, isLong); err == nil {
			posted, pause = p, postInterval
		} else {
			pause = min(max(2*pause, firstRetry), lastRetry)
		}
	}
}

// post gives each pull request its result, the newest first. It returns the first error. The argument isLong says that
// all work in progress is worth a comment.
func (d *delivery) post(ctx context.Context, p *progress, isLong bool) (missed misses, failure error) {
	defer func() { // A panic would end the process, and leave the run's temporary settings behind.
		if cause := recover(); cause != nil {
			failure = fmt.Errorf("internal error: %v. Please report this bug", cause)
		}
	}()
	results := p.Results()
	for end := len(d.merges); end > 0; {
		if p.After == nil && d.latest.Load().After != nil {
			return missed, nil // The final results are waiting.
		}
		number, start, err := d.lastRequest(ctx, d.merges[:end])
		var commits []string
		for _, m := range d.merges[start:end] {
			commits = append(commits, m.Commit)
		}
		span := [2]int{start, end}
		end = start
		result := results.Of(commits...)
		endsSoon := len(result.Running) > 0 && !isLong && float64(result.Seconds) < longWork.Seconds()
		isSettled := false
		switch {
		case err != nil:
		case number == 0:
			isSettled = !d.mayGetRequest(start, result)
			missed.add(commits[0], result, isSettled)
		case !endsSoon && !d.isTried[span]:
			err = d.postResult(ctx, number, p, result)
			isSettled, d.isTried[span] = err == nil, p.After != nil
		}
		if isSettled && p.After != nil && result.IsFinal() {
			d.markDelivered(commits)
		}
		if failure = cmp.Or(failure, err); forge.IsUnavailable(err) {
			break
		}
	}
	return missed, failure
}

// mayGetRequest reports whether later jobs must ask for the pull request of d.merges[i], which has the given result.
func (d *delivery) mayGetRequest(i int, result merge.Result) bool {
	m := d.merges[i]
	// Gitea finds a rebased request only by its last commit, which need not be one with changes.
	followsChanges := slices.ContainsFunc(d.merges[:i], func(earlier journal.Merge) bool {
		return earlier.Job == m.Job && len(earlier.Changed) > 0
	})
	return (!result.IsEmpty() || followsChanges) && d.began.Sub(m.Seen).Abs() < maxForgeLag
}

func (m *misses) add(commit string, result merge.Result, isSettled bool) {
	if !isSettled {
		m.kept = append(m.kept, commit)
	}
	switch {
	case result.IsEmpty():
	case isSettled && result.IsFinal():
		m.givenUp = append(m.givenUp, commit)
	case result.IsNew:
		m.fresh = append(m.fresh, commit)
	}
}

func (d *delivery) postResult(ctx context.Context, number int, p *progress, result merge.Result) error {
	state := result.State()
	if p.After == nil && d.shown[number] == state {
		return nil
	}
	err := d.client.PostResult(ctx, number, forge.Comment{
		Text:       d.Render(d.invocation, p.applied, result),
		IsOptional: result.IsEmpty(),
		Time:       d.began,
		State:      state,
		IsRepeat:   !result.IsNew && len(result.Done)+len(result.Running) == 0,
	})
	if err == nil {
		d.shown[number] = state
	}
	return err
}

func (d *delivery) markDelivered(commits []string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for _, commit := range commits {
		d.isDelivered[commit] = true
	}
}

// lastRequest returns the pull request of the last of some commits, or 0, and the index of the request's first commit.
// The commits of a request follow each other, and one job has seen them all first. After an error, start skips all
// commits of that job: a result for only some commits of a request could hide the conflict of another.
func (d *delivery) lastRequest(ctx context.Context, merges []journal.Merge) (number, start int, err error) {
	last := len(merges) - 1
	first := slices.IndexFunc(merges, func(m journal.Merge) bool { return m.Job == merges[last].Job })
	if number, err = d.lookUp(ctx, merges[last].Commit, 0); number == 0 && err == nil {
		return 0, last, nil
	}
	// A binary search needs few requests even for the rebase of a long branch.
	start = first + sort.Search(last-first, func(i int) bool {
		other := 0
		if err == nil {
			other, err = d.lookUp(ctx, merges[first+i].Commit, number)
		}
		return other == number
	})
	if err != nil {
		return 0, first, err
	}
	return number, start, nil
}

// lookup has the arguments of forge.Client.RequestOf.
type lookup struct {
	commit string
	later  int
}

// forgetMisses makes lookUp ask again about commits without a pull request. A forge can lag behind its own push.
func (d *delivery) forgetMisses() {
	maps.DeleteFunc(d.requestOf, func(_ lookup, number int) bool { return number == 0 })
}

// lookUp is forge.Client.RequestOf for a commit that the journal names.
func (d *delivery) lookUp(ctx context.Context, commit string, later int) (int, error) {
	number, isKnown := d.requestOf[lookup{commit, later}]
	if number = cmp.Or(number, d.requestOf[lookup{commit: commit}]); isKnown || number != 0 {
		return number, nil
	}
	// The journal is not trusted. It must not make a job comment on the pull request of another branch, for example.
	if err := d.checkAncestor(context.WithoutCancel(ctx), commit); errors.Is(err, merge.ErrUnusableCommit) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	number, err := d.client.RequestOf(ctx, commit, later)
	if err != nil {
		return 0, err
	}
	if number != 0 {
		later = 0 // Only the response "none" depends on it.
	}
	d.requestOf[lookup{commit, later}] = number
	return number, nil
}
