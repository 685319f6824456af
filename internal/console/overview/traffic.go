package overview

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/console/charts"
	"holdfast/internal/ops"
	"holdfast/internal/serving/report"
)

const (
	// sampleEvery is the minimum interval between traffic samples, regardless of the number of users.
	sampleEvery = 1500 * time.Millisecond
	// gapAfter is the longest interval between two samples that still yields a chart point. After a longer gap, in
	// which no overview was open, the brokers' own traffic history is fetched instead.
	gapAfter = 12 * time.Second
	// pastWait is how long the page waits for the brokers' traffic history, to avoid starting with empty charts.
	pastWait = time.Second
	// chartWindow is the time span that the traffic charts cover.
	chartWindow = report.TrafficKept
)

// These constants are the indexes into point.values. A value of NaN means unknown.
const (
	bytesIn = iota
	bytesOut
	recordsIn
	ackMedian // ackMedian, ackP99 and flushMean are in milliseconds.
	ackP99
	flushMean
	valueCount
)

// point holds the cluster's traffic rates and latencies between two samples.
type point struct {
	at     time.Time
	values [valueCount]float64
}

// sample holds the traffic counters of the brokers that responded, by broker id.
type sample map[int32]report.Traffic

// history holds the recent traffic points, shared by all users. Only users who may describe the cluster add samples
// or see the history.
type history struct {
	mu           sync.Mutex
	lastStarted  time.Time // lastStarted is the time at which the newest sample was started.
	unresponsive []int32   // unresponsive lists the brokers missing from the last sample.
	at           time.Time
	last         sample
	points       []point
}

// traffic is the template data of the overview's traffic section.
type traffic struct {
	Plots   []charts.Plot
	Silent  []int32 // Silent lists the brokers whose traffic is missing from the charts.
	Problem *console.Problem
}

// traffic returns the traffic section of the overview. It includes the charts even without data, so that they are
// already on the page when the first sample arrives.
func (p *pages) traffic(r *console.Request) traffic {
	load := func(ctx context.Context) (struct{}, error) { return struct{}{}, p.sample(ctx, r) }
	var sampled part[struct{}]
	if p.history.hasGap(r.Conn.Clock.Now()) {
		sampled = partOf(console.CachedWithin(r, "traffic", sampleEvery, pastWait, load))
	} else {
		sampled = partOf(console.CachedIfReady(r, "traffic", sampleEvery, load))
	}
	t := traffic{Plots: plots(p.history.upTo(r.Conn.Clock.Now())), Problem: sampled.Problem}
	if sampled.Value != nil {
		t.Silent = p.history.uncounted()
	}
	return t
}

// sample reads the traffic counters of every broker and adds them to the history, unless another request has just
// done so.
func (p *pages) sample(ctx context.Context, r *console.Request) error {
	endpoints, err := r.AdminEndpoints()
	if err != nil {
		return err
	}
	now, counted := r.Conn.Clock.Now(), sample{}
	if !p.history.begin(now) {
		return nil
	}
	route := report.TrafficRoute
	if p.history.hasGap(now) {
		route = report.TrafficPastRoute
	}
	var silent []int32
	for _, reply := range ops.ReadEach(ctx, endpoints, route) {
		if reply.Err != nil {
			silent = append(silent, reply.From.Broker)
			continue
		}
		counted[reply.From.Broker] = reply.Value
	}
	slices.Sort(silent)
	p.history.add(now, counted, silent...)
	return nil
}

// begin reports whether a new sample is due. If it returns true, the caller must take the sample.
func (h *history) begin(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.lastStarted) < sampleEvery {
		return false
	}
	h.lastStarted = now
	return true
}

// hasGap reports whether the last sample is too old to compute rates from.
func (h *history) hasGap(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return now.Sub(h.at) > gapAfter
}

// uncounted returns the brokers that are missing from the last sample.
func (h *history) uncounted() []int32 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unresponsive
}

func (h *history) add(now time.Time, s sample, silent ...int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch since := now.Sub(h.at); {
	case since < sampleEvery:
		return
	// No broker responded. Leave the gap open, so that the next sample requests the history again.
	case since > gapAfter && len(s) == 0:
		h.unresponsive = silent
		return
	case since > gapAfter:
		h.points = append(h.points, s.pastPoints(now, min(since, chartWindow))...)
	default:
		h.points = append(h.points, point{now, trafficBetween(h.last, s, since)})
	}
	h.points = slices.DeleteFunc(h.points, func(p point) bool { return now.Sub(p.at) > chartWindow })
	h.at, h.last, h.unresponsive = now, s.ago(0), silent
}

// upTo returns the points to chart at the time `now`. If there is no recent sample, it appends a point with unknown
// values for the present.
func (h *history) upTo(now time.Time) []point {
	h.mu.Lock()
	defer h.mu.Unlock()
	points := slices.DeleteFunc(slices.Clone(h.points), func(p point) bool { return now.Sub(p.at) > chartWindow })
	if now.Sub(h.at) > gapAfter {
		points = append(points, point{now, trafficBetween(nil, nil, 0)})
	}
	return points
}

// trafficBetween computes the rates and latencies between two samples taken `took` apart. It skips brokers that
// have restarted or whose counters have decreased.
func trafficBetween(before, after sample, took time.Duration) (values [valueCount]float64) {
	var flushes, flushMicros, compared float64
	acks := map[int64]int64{}
	for id, b := range after {
		a, known := before[id]
		if !known || a.Started != b.Started || b.BytesIn < a.BytesIn || b.BytesOut < a.BytesOut || b.RecordsIn < a.RecordsIn {
			continue
		}
		compared++
		values[bytesIn] += float64(b.BytesIn-a.BytesIn) / took.Seconds()
		values[bytesOut] += float64(b.BytesOut-a.BytesOut) / took.Seconds()
		values[recordsIn] += float64(b.RecordsIn-a.RecordsIn) / took.Seconds()
		flushes += float64(b.Flushes - a.Flushes)
		flushMicros += float64(b.FlushMicros - a.FlushMicros)
		for micros, count := range b.Acks {
			acks[micros] += count - a.Acks[micros]
		}
	}
	values[ackMedian], values[ackP99], values[flushMean] = quantile(acks, 0.5), quantile(acks, 0.99), math.NaN()
	if flushes > 0 {
		values[flushMean] = flushMicros / flushes / 1000
	}
	if compared == 0 {
		values[bytesIn], values[bytesOut], values[recordsIn] = math.NaN(), math.NaN(), math.NaN()
	}
	return values
}

// quantile returns the latency in milliseconds at the quantile `share` of a histogram keyed by microseconds. It
// returns NaN for an empty histogram.
func quantile(byMicros map[int64]int64, share float64) float64 {
	var all, below int64
	for _, count := range byMicros {
		all += count
	}
	for _, micros := range slices.Sorted(maps.Keys(byMicros)) {
		if below += byMicros[micros]; all > 0 && float64(below) >= share*float64(all) {
			return float64(micros) / 1000
		}
	}
	return math.NaN()
}

var (
	lineNames = [valueCount]string{"Written", "Read", "Written", "Median", "99th percentile", "Disk flush"}
	plotKinds = []struct {
		id, title string
		unit      charts.Unit
		values    []int
	}{
		{"bytes", "Throughput", charts.BytesPerSecond, []int{bytesIn, bytesOut}},
		{"records", "Records", charts.CountPerSecond, []int{recordsIn}},
		{"latency", "Time to acknowledge", charts.Milliseconds, []int{ackMedian, ackP99, flushMean}},
	}
)

func plots(points []point) (all []charts.Plot) {
	var times []float64
	for _, x := range points {
		times = append(times, float64(x.at.UnixMilli()/100)/10)
	}
	for _, kind := range plotKinds {
		p := charts.Plot{ID: kind.id, Title: kind.title, Span: "last 10 minutes", Unit: kind.unit}
		columns := make([][]float64, len(kind.values))
		for i, which := range kind.values {
			for _, x := range points {
				columns[i] = append(columns[i], x.values[which])
			}
			p.Lines = append(p.Lines, charts.Line{Name: lineNames[which], Now: kind.unit.Format(points[len(points)-1].values[which])})
		}
		p.Data = charts.Columns(times, columns...)
		all = append(all, p)
	}
	return all
}
