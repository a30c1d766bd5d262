package busytest

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

var (
	picture = flag.String("picture", "", "draw the runs of BenchmarkKafkaSpeedAgainstDelay into this SVG file")
	verbose = flag.Bool("output", false, "print the output of apply, and the write delay of each second")
)

const (
	// goodput is the fraction of a link that carries data, after the headers of TCP, IP and Ethernet.
	goodput = 0.956

	calmBefore = 10 * time.Second
	// doubleAfter is the time from the first move until the producers double their rate.
	doubleAfter  = 20 * time.Second
	recoveryTime = 15 * time.Second
	// watchDoubled is how long the run continues after that. The links are then too full to wait for its end.
	watchDoubled = 45 * time.Second

	mostMedian = 150 * time.Millisecond

	gateOff = `max_write_delay = "none"`
)

// network describes the brokers' network links. config has the broker settings for the size of replica
// fetches.
type network struct {
	// link is the speed of each link in bytes per second.
	link int64
	// load is the producers' rate in bytes per second.
	load   float64
	config map[string]string
}

var (
	// smallFetches has fetches of an eighth of Kafka's default size. Its links of 8 MB/s therefore have the
	// timing of links of 64 MB/s with default fetches.
	// The load, with its replication and the consumer, uses about a third of a link.
	smallFetches = network{
		8 * mb,
		3.2 * mb,
		map[string]string{"replica.fetch.max.bytes": "131072", "replica.fetch.response.max.bytes": "1310720"},
	}
	// defaultFetches also has Kafka's default for the time that a replica can lag.
	defaultFetches = network{20 * mb, 6 * mb, map[string]string{"replica.lag.time.max.ms": "30000"}}
	fastLinks      = network{link: 100 * mb, load: 3.2 * mb}
)

// scenario describes one benchmark run. It moves a quarter of the replicas of 32 partitions off broker 4, or
// onto it.
type scenario struct {
	network
	partitionBytes int64
	// If newBroker is true, broker 4 starts empty and gets its share. Otherwise it is drained.
	newBroker bool
	// settings is the body of the apply block.
	settings string
	// If toolRate is set, kafka-reassign-partitions makes the moves instead of ballast, with this throttle in bytes per
	// second.
	toolRate int64

	// during starts a disturbance once the first partition moves, and can kill the run. It can be nil.
	during func(c *cluster, clients *clients, kill func()) (stop func())
}

// outcome is the result of a scenario. p50 and p99 are percentiles of the write delay during the moves.
type outcome struct {
	*clients
	// seconds is the time from the first move to the last.
	seconds float64
	// allowed is the shortest time in which the links could carry the copies, in seconds.
	allowed  float64
	p50, p99 time.Duration
}

// BenchmarkKafkaBehindLinks prints the producers' write delay while ballast copies 360 MB over links
// that are much slower than its default throttle. The "gate" runs use max_write_delay, and fail if they
// exceed the limits. The "fixed" runs turn it off, for comparison.
func BenchmarkKafkaBehindLinks(b *testing.B) {
	const mostRatio, mostP99 = 2.3, time.Second
	drained := scenario{network: smallFetches, partitionBytes: 15 * mb}
	b.Run("drain/gate", func(b *testing.B) { drained.run(b).check(b, mostRatio, mostP99) })
	b.Run("drain/fixed", func(b *testing.B) { drained.with(gateOff).run(b) })
	grown := drained
	grown.newBroker = true
	b.Run("new-broker/gate", func(b *testing.B) { grown.run(b).check(b, mostRatio, mostP99) })
	b.Run("new-broker/fixed", func(b *testing.B) { grown.with(gateOff).run(b) })
	doubled := drained
	doubled.during = doubleProducers
	b.Run("producers-double/gate", func(b *testing.B) {
		assert.LessOrEqual(b, doubled.run(b).reportDoubled(b), mostMedian)
	})
	b.Run("producers-double/fixed", func(b *testing.B) { doubled.with(gateOff).run(b).reportDoubled(b) })
}

// BenchmarkKafkaSpeedAgainstDelay drains 600 MB with kafka-reassign-partitions at three throttles, and with ballast at
// two values of max_write_delay. It fails if ballast's defaults exceed the limits.
//
//	make bench-kafka PICTURE=speed-and-delay.svg
func BenchmarkKafkaSpeedAgainstDelay(b *testing.B) {
	// Runs of one build differ a lot, so the limits are wide.
	const mostRatio, mostP99 = 4.5, 2 * time.Second
	s := scenario{network: defaultFetches, partitionBytes: 25 * mb}
	var points []point
	for _, rate := range []int64{7, 9, 11} {
		b.Run(fmt.Sprintf("kafka-reassign-partitions/%dMB", rate), func(b *testing.B) {
			byTool := s
			byTool.toolRate = rate * mb
			o := byTool.run(b)
			points = append(points, point{ofKafka, fmt.Sprintf("%d MB/s", rate), o.seconds, o.p50, o.p99})
		})
	}
	for i, delay := range []string{"100ms", "250ms"} {
		b.Run("ballast/"+delay, func(b *testing.B) {
			o := s.with(fmt.Sprintf("max_write_delay = %q", delay)).run(b)
			points = append(points, point{ofBallast, delay, o.seconds, o.p50, o.p99})
			if isDefault := i == 0; isDefault {
				o.check(b, mostRatio, mostP99)
			}
		})
	}
	if *picture == "" || len(points) == 0 {
		return
	}
	require.NoError(b, os.WriteFile(*picture, draw(points), 0o644))
}

// BenchmarkKafkaBesideAStutteringBroker drains 1 GB twice: with healthy brokers, and while one of the
// receivers is paused for more than half of the time.
func BenchmarkKafkaBesideAStutteringBroker(b *testing.B) {
	const mostRatio = 3
	s := scenario{network: fastLinks, partitionBytes: 42 * mb}
	var healthy outcome
	b.Run("healthy", func(b *testing.B) { healthy = s.run(b) })
	s.during = stutter
	b.Run("stuttering", func(b *testing.B) {
		if o := s.run(b); healthy.seconds > 0 {
			assert.LessOrEqual(b, o.seconds, mostRatio*healthy.seconds)
		}
	})
}

// BenchmarkKafkaComesToRest drains for more than ten minutes, and counts how often the throttles of
// each broker change. It needs 35 GB of disk space.
func BenchmarkKafkaComesToRest(b *testing.B) {
	const firstMinutes, leastMinutes, mostWrites = 2, 10, 4
	var changes map[int32][]time.Time
	s := scenario{network: smallFetches, partitionBytes: 220 * mb}
	s.during = func(c *cluster, _ *clients, _ func()) func() {
		stop := c.watchThrottles()
		return func() { changes = stop() }
	}
	o := s.run(b)
	o.check(b, 2.3, time.Second)
	assert.GreaterOrEqual(b, o.seconds, float64(60*leastMinutes))
	most := 0
	for _, id := range slices.Sorted(maps.Keys(changes)) {
		perMinute := make([]int, int(o.seconds/60)+1)
		for _, at := range changes[id] {
			perMinute[min(max(int(at.Sub(o.moving().from).Minutes()), 0), len(perMinute)-1)]++
		}
		fmt.Printf("Writes to broker %d in each minute: %v\n", id, perMinute)
		most = max(most, slices.Max(perMinute[min(firstMinutes, len(perMinute)-1):]))
	}
	b.ReportMetric(float64(most), "most-writes/min")
	assert.LessOrEqual(b, most, mostWrites)
}

func (s scenario) with(settings string) scenario {
	s.settings = settings
	return s
}

// run starts a cluster, applies the change, and reports the write delay during the copies.
func (s scenario) run(b *testing.B) outcome {
	c := newCluster(b, realkafka.Options{Links: true, Config: s.config})
	var sizes []int64
	for p := range int64(32) {
		sizes = append(sizes, s.partitionBytes*(70+10*(p%7))/100)
	}
	before, after, change := int32(4), 3.0, drain
	if s.newBroker {
		before, after, change = 3, 4, `balance { by = ["disk", "replicas", "leaders"] }`
	}
	c.create(before, sizes)
	require.NoError(c, c.LimitLinks(s.link))
	c.declare(change, "apply {", s.settings, "}")
	o := outcome{clients: c.startClients(s.load, 2)}
	time.Sleep(calmBefore)
	o.allowed = c.mostReceived() / (goodput*float64(s.link) - s.load*replicas/after)
	if s.toolRate > 0 {
		c.reassignWithTool(s.toolRate)
	} else {
		s.apply(c, o.clients)
	}
	o.stop()
	for _, w := range o.writes {
		require.NoError(b, w.err, "a write failed")
	}
	during := o.moving()
	o.seconds = during.to.Sub(during.from).Seconds()
	o.p50, o.p99 = o.percentile(during, 50), o.percentile(during, 99)
	o.report(b)
	return o
}

// mostReceived returns the most bytes that the plan copies to one broker.
func (c *cluster) mostReceived() (most float64) {
	out, err := c.ballast(c.Context(), "plan", "-json", "-traffic", "none").Output()
	require.NoError(c, err)
	var plan struct {
		Brokers []struct {
			BytesIn float64 `json:"bytes_in"`
		}
	}
	require.NoError(c, json.Unmarshal(out, &plan))
	for _, b := range plan.Brokers {
		most = max(most, b.BytesIn)
	}
	return most
}

func (s scenario) apply(c *cluster, clients *clients) {
	limited, cancel := context.WithTimeout(c.Context(), 20*time.Minute)
	defer cancel()
	ctx, kill := context.WithCancel(limited)
	defer kill()
	apply := c.start(ctx, "apply", "-auto-approve")
	if s.during != nil {
		wait.Until(c, "a partition moves", func() bool { return !clients.moving().from.IsZero() || apply.ended() })
		defer s.during(c, clients, kill)()
	}
	if err := apply.wait(); err != nil {
		assert.ErrorIs(c, ctx.Err(), context.Canceled, "apply fails before it is cancelled: %v", err)
	}
	if *verbose {
		fmt.Printf("%s\n", apply.output)
	}
}

// reassignWithTool lets kafka-reassign-partitions make the moves of ballast's plan, and waits for their end.
func (c *cluster) reassignWithTool(rate int64) {
	plan, moves := filepath.Join(c.TempDir(), "plan"), filepath.Join(c.TempDir(), "moves.json")
	require.NoError(c, c.ballast(c.Context(), "plan", "-traffic", "none", "-out", plan).Run())
	document, err := exec.Command(c.program, "reassignment", plan).Output()
	require.NoError(c, err)
	require.NoError(c, os.WriteFile(moves, document, 0o644))
	out, err := c.Tool(realkafka.ReassignCommand, "--bootstrap-server", c.Address(1),
		"--execute", "--reassignment-json-file", moves, "--throttle", fmt.Sprint(rate))
	require.NoError(c, err, out)
	client := c.client()
	wait.Until(c, "the moves have ended", func() bool {
		running, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(c.Context(), client)
		return err == nil && running.ErrorCode == 0 && len(running.Topics) == 0
	})
}

// doubleProducers doubles the load during the copies, and kills the run some time later.
func doubleProducers(_ *cluster, clients *clients, kill func()) (stop func()) {
	double, end := time.AfterFunc(doubleAfter, clients.double), time.AfterFunc(doubleAfter+watchDoubled, kill)
	return func() {
		double.Stop()
		end.Stop()
	}
}

// stutter pauses broker 2 for 0.4 s of every 0.7 s, starting three seconds after the first move.
func stutter(c *cluster, _ *clients, _ func()) (stop func()) {
	ctx, cancel := context.WithCancel(c.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for time.Sleep(3 * time.Second); ctx.Err() == nil; time.Sleep(300 * time.Millisecond) {
			paused := c.Pause(2)
			time.Sleep(400 * time.Millisecond)
			assert.NoError(c, errors.Join(paused, c.Resume(2)))
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// watchThrottles reads the throttle rates of all brokers four times per second. stop returns the times at
// which each broker showed a new rate. The removal of a throttle does not count.
func (c *cluster) watchThrottles() (stop func() map[int32][]time.Time) {
	ctx, cancel := context.WithCancel(c.Context())
	client := c.client()
	request := kmsg.NewPtrDescribeConfigsRequest()
	for _, id := range c.Brokers() {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			ResourceName: fmt.Sprint(id),
			ConfigNames:  []string{state.LeaderRate, state.FollowerRate},
		})
	}
	changes := map[int32][]time.Time{}
	last := map[[2]string]string{}
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(250 * time.Millisecond); ctx.Err() == nil; <-tick {
			response, err := request.RequestWith(ctx, client)
			if err != nil {
				continue
			}
			for _, r := range response.Resources {
				hasChanged := false
				for _, rate := range r.Configs {
					if key := [2]string{r.ResourceName, rate.Name}; rate.Source == kmsg.ConfigSourceDynamicBrokerConfig &&
						*rate.Value != last[key] {
						last[key], hasChanged = *rate.Value, true
					}
				}
				if id, _ := strconv.Atoi(r.ResourceName); hasChanged {
					changes[int32(id)] = append(changes[int32(id)], time.Now())
				}
			}
		}
	})
	return func() map[int32][]time.Time {
		cancel()
		running.Wait()
		return changes
	}
}

func (o outcome) String() string {
	return fmt.Sprintf("%.0f s, %.1f times what the links allow, write p50 %.0f ms, p99 %.0f ms",
		o.seconds, o.seconds/o.allowed, millis(o.p50), millis(o.p99))
}

func (o outcome) report(b *testing.B) {
	began := o.moving().from
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(millis(o.percentile(span{began.Add(-calmBefore), began}, 50)), "p50-ms-before")
	b.ReportMetric(o.seconds, "s")
	b.ReportMetric(o.seconds/o.allowed, "times-what-links-allow")
	b.ReportMetric(millis(o.p50), "p50-ms")
	b.ReportMetric(millis(o.p99), "p99-ms")
	if *verbose {
		fmt.Println("The median of each second, in ms:", o.medians())
	}
}

// check fails if the copies took more than mostRatio times what the links allow, or if writes were too slow.
func (o outcome) check(b *testing.B, mostRatio float64, mostP99 time.Duration) {
	assert.LessOrEqual(b, o.seconds, mostRatio*o.allowed, "%s", o)
	assert.LessOrEqual(b, o.p50, mostMedian)
	assert.LessOrEqual(b, o.p99, mostP99)
}

// reportDoubled reports the write delay with doubled producers, and returns its median. It skips the first
// recoveryTime after the doubling.
func (o outcome) reportDoubled(b *testing.B) time.Duration {
	during := o.moving()
	during.from = during.from.Add(doubleAfter + recoveryTime)
	require.True(b, during.from.Before(during.to), "the copy ended too early to evaluate the doubling")
	b.ReportMetric(millis(o.percentile(during, 50)), "p50-ms-doubled")
	b.ReportMetric(millis(o.percentile(during, 99)), "p99-ms-doubled")
	return o.percentile(during, 50)
}

// medians returns the median write delay of each second in ms. It covers the copies, and calmBefore ahead of
// them.
func (cs *clients) medians() (out []float64) {
	during := cs.moving()
	for at := during.from.Add(-calmBefore); at.Before(during.to); at = at.Add(time.Second) {
		out = append(out, millis(cs.percentile(span{at, at.Add(time.Second)}, 50)))
	}
	return out
}

func millis(d time.Duration) float64 { return float64(d.Milliseconds()) }
