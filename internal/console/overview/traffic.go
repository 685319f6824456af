package overview

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/console/web"
	"holdfast/internal/ops"
	"holdfast/internal/serving/admin"
)

const (
	// A sample is taken every sampleEvery at most, however many users look.
	sampleEvery = 1500 * time.Millisecond
	// Samples that are more than gapAfter apart give no point: nobody has looked, so the brokers are asked for their past.
	gapAfter = 12 * time.Second
	// pastWait is how long a page waits for that, rather than begin with empty plots.
	pastWait = time.Second
	// plotted is how far the plots go back.
	plotted = admin.TrafficKept
)

// The values of a point. One that is NaN is not known.
const (
	bytesIn = iota
	bytesOut
	recordsIn
	ackMedian // milliseconds, like the next two
	ackP99
	flushMean
	valueCount
)

// point is the cluster's traffic between two samples.
type point struct {
	at     time.Time
	values [valueCount]float64
}

// sample is what the brokers that answered have counted, by their ids.
type sample map[int32]admin.Traffic

// history is the same for all users. Only those who may describe the cluster add to it, and see it.
type history struct {
	mu     sync.Mutex
	asked  time.Time // when the newest sample was begun
	silent []int32   // who is not in the last one
	at     time.Time
	last   sample
	points []point
}

// traffic is the history as the page shows it.
type traffic struct {
	Plots   []plot
	Silent  []int32 // brokers that are not counted
	Problem *console.Problem
}

type plot struct {
	ID, Title, Unit string
	Lines           []line
	Data            string // JSON: the seconds since 1970, then the values of each line
}

type line struct{ Name, Now string }

// traffic has plots in any case, so that they are on the page when the first sample comes.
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

// sample asks every broker, unless another user has just done so.
func (p *pages) sample(ctx context.Context, r *console.Request) error {
	doors, err := r.Doors()
	if err != nil {
		return err
	}
	now, counted := r.Conn.Clock.Now(), sample{}
	if !p.history.begin(now) {
		return nil
	}
	route := admin.TrafficRoute
	if p.history.hasGap(now) {
		route = admin.TrafficPastRoute
	}
	var silent []int32
	ops.AskDoors(ctx, doors, route, func(d ops.Door, body []byte, why string) {
		var x admin.Traffic
		if why != "" || json.Unmarshal(body, &x) != nil || x.Started == 0 {
			silent = append(silent, d.Broker)
			return
		}
		counted[d.Broker] = x
	})
	slices.Sort(silent)
	p.history.add(now, counted, silent...)
	return nil
}

// begin reports whether it is time for a sample. The caller takes it then.
func (h *history) begin(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.asked) < sampleEvery {
		return false
	}
	h.asked = now
	return true
}

// hasGap reports whether the last sample is too old to compare another with.
func (h *history) hasGap(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return now.Sub(h.at) > gapAfter
}

// uncounted are the brokers that the last sample lacks.
func (h *history) uncounted() []int32 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.silent
}

func (h *history) add(now time.Time, s sample, silent ...int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch since := now.Sub(h.at); {
	case since < sampleEvery:
		return
	case since > gapAfter && len(s) == 0: // the next sample asks for the past again
		h.silent = silent
		return
	case since > gapAfter:
		h.points = append(h.points, s.pastPoints(now, min(since, plotted))...)
	default:
		h.points = append(h.points, point{now, between(h.last, s, since)})
	}
	h.points = slices.DeleteFunc(h.points, func(p point) bool { return now.Sub(p.at) > plotted })
	h.at, h.last, h.silent = now, s.ago(0), silent
}

// upTo returns the points that are plotted. The last one is the present: it knows nothing if no sample is recent.
func (h *history) upTo(now time.Time) []point {
	h.mu.Lock()
	defer h.mu.Unlock()
	points := slices.DeleteFunc(slices.Clone(h.points), func(p point) bool { return now.Sub(p.at) > plotted })
	if now.Sub(h.at) > gapAfter {
		points = append(points, point{now, between(nil, nil, 0)})
	}
	return points
}

// between leaves a broker out whose counters have begun again or fallen.
func between(before, after sample, took time.Duration) (values [valueCount]float64) {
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

// quantile is the milliseconds that such a share of the requests took at most; NaN if there were none.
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
		id, title, unit string
		values          []int
	}{
		{"bytes", "Throughput", "bytes", []int{bytesIn, bytesOut}},
		{"records", "Records", "count", []int{recordsIn}},
		{"latency", "Time to acknowledge", "ms", []int{ackMedian, ackP99, flushMean}},
	}
)

func plots(points []point) (all []plot) {
	for _, kind := range plotKinds {
		p := plot{ID: kind.id, Title: kind.title, Unit: kind.unit}
		columns := make([][]any, 1+len(kind.values))
		for _, x := range points {
			columns[0] = append(columns[0], float64(x.at.UnixMilli()/100)/10)
			for i, which := range kind.values {
				var value any // null is a gap
				if v := x.values[which]; !math.IsNaN(v) {
					value = math.Round(v*100) / 100
				}
				columns[1+i] = append(columns[1+i], value)
			}
		}
		for _, which := range kind.values {
			p.Lines = append(p.Lines, line{lineNames[which], inUnit(points[len(points)-1].values[which], kind.unit)})
		}
		data, _ := json.Marshal(columns) // finite numbers and nulls
		p.Data = string(data)
		all = append(all, p)
	}
	return all
}

func inUnit(value float64, unit string) string {
	switch {
	case math.IsNaN(value):
		return "–"
	case unit == "bytes":
		return web.Bytes(int64(value)) + "/s"
	case unit == "count":
		return web.Count(int64(math.Ceil(value))) + "/s"
	case value < 10:
		return fmt.Sprintf("%.1f ms", value)
	}
	return web.Count(int64(value)) + " ms"
}
