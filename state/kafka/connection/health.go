package connection

import (
	"time"

	"ballast/internal/waits"
)

// This file opens a Broker's connections in the background, and tracks whether the broker responds.
//
// A broker that has sent nothing for probeAfter is quiet. A new connection, called a probe, then finds out why:
//   - While the probe waits for a response, the broker hangs.
//   - If the probe succeeds, the broker is only slow.
//   - If the probe fails after a long wait, and no other response has arrived, the broker is silent. See [Broker].

// Health says how the last contact with a broker went. Smaller values are better.
type Health int

const (
	Responding Health = iota
	// Untried means that the first connection is not open yet.
	Untried
	Failing
)

// Health returns how the last contact with the broker went.
func (b *Broker) Health() Health {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.failure != nil:
		return Failing
	case b.versions == nil:
		return Untried
	}
	return Responding
}

// probeIfQuiet tells a slow broker from a silent one. It is called repeatedly while a request waits for its response
// on c, and returns an error if the request should give up.
//
// After probeAfter without a response, it opens a new connection in the background. The waiting request gives up
// once the broker is marked as silent and has sent nothing for Dialer.Timeout.
func (b *Broker) probeIfQuiet(c *conn, sent time.Time) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	// A large response that is still arriving on c shows that the broker is alive.
	if at := time.Unix(0, c.socket.lastRead.Load()); at.After(b.lastResponseAt) {
		b.lastResponseAt = at
	}
	quiet := time.Since(b.lastResponseAt)
	if b.silent && quiet >= b.dialer.Timeout {
		return b.failure
	}
	// A broker is also quiet if nobody has asked it anything. So this request must have waited for probeAfter too.
	if quiet >= probeAfter && time.Since(sent) >= probeAfter {
		b.startConnecting()
	}
	return nil
}

// Hangs reports whether the broker has sent nothing for probeAfter, and has not yet responded to a new connection
// either. A broker that is already known to be silent does not count.
func (b *Broker) Hangs() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.connectLoopRuns && !b.silent && time.Since(b.lastResponseAt) >= probeAfter
}

// Probe opens a connection in the background, unless the broker has just responded. If several brokers are probed at
// once, their timeouts run in parallel.
func (b *Broker) Probe() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.lastResponseAt) >= probeAfter {
		b.startConnecting()
	}
}

// startConnecting opens a connection in the background, unless an attempt is under way. The attempt
// continues even if the caller stops waiting, so later requests learn its result. b.mu must be
// locked.
func (b *Broker) startConnecting() {
	if b.connectLoopRuns {
		return
	}
	b.connectLoopRuns = true
	go func() {
		// Keep trying while the broker is silent.
		for {
			if silent := b.connect(); !silent {
				return
			}
			if waits.Sleep(b.lifetime, time.Second) != nil {
				return
			}
			b.closeIdle()
		}
	}()
}

// connect makes one attempt to open a connection, records the result, and reports whether the broker is silent.
func (b *Broker) connect() (silent bool) {
	began := time.Now()
	c, err := b.open(b.lifetime, b.dialer.Timeout)
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.notify()
	b.attempts++
	if b.failure == nil { // If this attempt has failed, it is the first of a series.
		b.failingSince = began
	}
	b.failure = err
	// A quick failure, such as a refused connection, is no silence. An attempt that has used up Dialer.Timeout always
	// counts as long, even if that timeout is shorter than probeAfter.
	tookLong := time.Since(began) >= min(probeAfter, b.dialer.Timeout)
	respondedMeanwhile := b.lastResponseAt.After(began)
	b.silent = err != nil && tookLong && !respondedMeanwhile
	if !b.silent {
		// The loop in startConnecting ends after this attempt. Clear its flag before b.mu is unlocked, so that whoever
		// sees this result can start the next attempt.
		b.connectLoopRuns = false
	}
	if err == nil {
		mute := max(time.Until(c.usableAt), 0)
		b.markResponded(c, mute)
		b.keepOrClose(c, mute)
	}
	return b.silent
}

// FailingFor returns for how long no connection could be opened, or 0 if the broker responds.
func (b *Broker) FailingFor() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure == nil {
		return 0
	}
	return time.Since(b.failingSince)
}

// reasonNotToDial returns the error of a broker that is known to be silent or has just turned Dial away, or nil.
func (b *Broker) reasonNotToDial() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.silent:
		return b.failure
	case time.Now().Before(b.nextDial):
		return b.turnedAway
	}
	return nil
}

func (b *Broker) noteDial(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if pause := b.dialBackoff.After(err); pause > 0 {
		b.turnedAway, b.nextDial = err, time.Now().Add(pause)
	}
}

// Backoff spaces the attempts that a broker turns away. Its zero value is ready to use.
type Backoff struct{ pause time.Duration }

// After returns the pause after an attempt that has ended with err. While IsTurnedAway holds, the pause doubles from
// 100 ms to 3 s. Otherwise it is 0, so that a failover is noticed promptly.
func (b *Backoff) After(err error) time.Duration {
	if IsTurnedAway(err) {
		b.pause = min(max(2*b.pause, 100*time.Millisecond), 3*time.Second)
	} else {
		b.pause = 0
	}
	return b.pause
}
