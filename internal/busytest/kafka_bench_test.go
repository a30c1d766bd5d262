package busytest

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"ballast/internal/wait"
	"ballast/state/clustertest/realkafka"
)

var (
	picture = flag.String("picture", "", "draw the write delay of the drain, with and without the gate, into this SVG file")
	verbose = flag.Bool("output", false, "print the output of apply, and the write delay of each second")
)

const (
	link    = 8 * mb
	goodput = 0.956 * link // without the headers of TCP, IP and Ethernet
	load    = 3.2 * mb     // with its replication and its consumer, about a third of each link

	calmBefore   = 10 * time.Second
	doubleAfter  = 20 * time.Second // from the first move
	recoveryTime = 15 * time.Second
	watchDoubled = 45 * time.Second // the links then have too little room to wait for the end

	mostMedian = 150 * time.Millisecond
	mostP99    = time.Second
	mostRatio  = 2.3
)

// smallFetches are an eighth of Kafka's defaults, which gives the timing of links of 64 MB/s.
var smallFetches = map[string]string{"replica.fetch.max.bytes": "131072", "replica.fetch.response.max.bytes": "1310720"}

// scenario copies a quarter of 32 partitions' replicas, 360 MB, off or onto broker 4.
type scenario struct {
	name    string
	brokers int32 // that have replicas at the start
	change  string
	doubles bool // the producers double during the copy
}

// BenchmarkKafkaBehindLinks prints what producers feel while ballast copies over links that are
// much slower than its default throttle. With the gate, it fails if that is beyond the limits.
//
//	make bench-kafka PICTURE=docs/images/write-delay.svg
func BenchmarkKafkaBehindLinks(b *testing.B) {
	runs := map[string]*clients{}
	for _, s := range []scenario{
		{"drain", 4, drain, false},
		{"new-broker", 3, `balance { by = ["disk", "replicas", "leaders"] }`, false},
		{"producers-double", 4, drain, true},
	} {
		b.Run(s.name+"/gate", func(b *testing.B) { runs[s.name+"/gate"] = s.run(b, true) })
		b.Run(s.name+"/fixed", func(b *testing.B) { runs[s.name+"/fixed"] = s.run(b, false) })
	}
	if *picture == "" {
		return
	}
	if runs["drain/gate"] == nil || runs["drain/fixed"] == nil {
		b.Fatal("the picture needs both runs of the drain")
	}
	if err := os.WriteFile(*picture, draw(runs["drain/gate"], runs["drain/fixed"]), 0o644); err != nil {
		b.Fatal(err)
	}
}

func (s scenario) run(b *testing.B, gate bool) *clients {
	c := newCluster(b, realkafka.Options{Links: true, Config: smallFetches})
	var sizes []int64
	for p := range int64(32) {
		sizes = append(sizes, 15*mb*(70+10*(p%7))/100)
	}
	c.create(s.brokers, sizes)
	c.must(c.LimitLinks(link))
	if gate {
		c.declare(s.change)
	} else {
		c.declare(s.change, `apply { max_write_delay = "none" }`)
	}
	clients := c.startClients(load, 2)
	time.Sleep(calmBefore)
	allowed := c.mostReceived() / (goodput - load*replicas/float64(7-s.brokers)) // 4 brokers become 3, or 3 become 4
	s.apply(c, clients)
	clients.stop()
	s.report(b, clients, allowed, gate)
	return clients
}

// mostReceived returns the most bytes that the plan copies to one broker.
func (c *cluster) mostReceived() (most float64) {
	out, err := c.ballast(c.Context(), "plan", "-json", "-traffic", "none").Output()
	c.must(err)
	var plan struct {
		Brokers []struct {
			BytesIn float64 `json:"bytes_in"`
		}
	}
	c.must(json.Unmarshal(out, &plan))
	for _, b := range plan.Brokers {
		most = max(most, b.BytesIn)
	}
	return most
}

func (s scenario) apply(c *cluster, clients *clients) {
	ctx, kill := context.WithTimeout(c.Context(), 5*time.Minute)
	defer kill()
	apply := c.start(ctx, "apply", "-auto-approve")
	if s.doubles {
		wait.Until(c, "a partition moves", func() bool { return !clients.moving().from.IsZero() || apply.ended() })
		defer time.AfterFunc(doubleAfter, clients.double).Stop()
		defer time.AfterFunc(doubleAfter+watchDoubled, kill).Stop()
	}
	err := apply.wait()
	if watched := s.doubles && ctx.Err() != nil; err != nil && !watched {
		c.Error(err)
	}
	if *verbose {
		fmt.Printf("%s\n", apply.output)
	}
}

// report reports the writes during the copy, or those from recoveryTime after the producers have
// doubled. allowed is the seconds in which the links could carry the copy.
func (s scenario) report(b *testing.B, clients *clients, allowed float64, gate bool) {
	during := clients.moving()
	report := func(unit string, value, most float64) {
		b.ReportMetric(value, unit)
		if gate && value > most {
			b.Errorf("%.4g %s; the limit is %g", value, unit, most)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(millis(clients.percentile(span{during.from.Add(-calmBefore), during.from}, 50)), "p50-ms-before")
	if s.doubles {
		during.from = during.from.Add(doubleAfter + recoveryTime)
		if !during.from.Before(during.to) {
			b.Fatal("the copy ended too early to judge the doubling")
		}
		b.ReportMetric(millis(clients.percentile(during, 99)), "p99-ms")
	} else {
		seconds := during.to.Sub(during.from).Seconds()
		b.ReportMetric(seconds, "s")
		report("times-what-links-allow", seconds/allowed, mostRatio)
		report("p99-ms", millis(clients.percentile(during, 99)), millis(mostP99))
	}
	report("p50-ms", millis(clients.percentile(during, 50)), millis(mostMedian))
	if *verbose {
		fmt.Println("The median of each second, in ms:", clients.medians())
	}
	for _, w := range clients.writes {
		if w.err != nil {
			b.Fatalf("a write failed: %v", w.err)
		}
	}
}

// medians returns the median write delay of each second in ms, from calmBefore the copy to its end.
func (cs *clients) medians() (out []float64) {
	during := cs.moving()
	for at := during.from.Add(-calmBefore); at.Before(during.to); at = at.Add(time.Second) {
		out = append(out, millis(cs.percentile(span{at, at.Add(time.Second)}, 50)))
	}
	return out
}

func millis(d time.Duration) float64 { return float64(d.Milliseconds()) }
