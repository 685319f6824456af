package main

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// warmUp is a workload that makes Apache Kafka's JVM compile the code paths that some benchmarks use.
type warmUp struct {
	client *client
	args   string // args are the arguments for kbench. They are used if `client` is nil.
	tls    bool
}

// warmPartitions is the partition count of each warm-up topic.
const warmPartitions = 6

// warmUps returns the warm-up workloads for this benchmark. All synchronous workloads share the warm-up with the
// most clients.
func (r row) warmUps() []warmUp {
	reading := warmUp{args: "lat -rate 10000 -size 1024", tls: r.tls}
	switch {
	case r.client != nil:
		return []warmUp{{client: r.client}}
	case r.alone() || r.args == nil:
		return nil
	case r.args[0] == "prod":
		return []warmUp{{args: strings.Join(r.args, " "), tls: r.tls}}
	case r.args[0] == "sync":
		return []warmUp{{args: "sync -clients 32 -size 1024"}}
	case slices.Contains(r.args, "-groups"):
		return []warmUp{{args: strings.Join(r.args, " ")}}
	case r.args[0] == "lat" && !r.cold && !r.compacts && r.fill == nil:
		return []warmUp{reading}
	default: // The benchmark fills a topic first, so produce needs a warm-up too.
		return []warmUp{{args: "prod -size 1024 -linger 5ms", tls: r.tls}, reading}
	}
}

// warmUpsOf returns the distinct warm-up workloads of the benchmarks that run on at least one of `peers`.
func warmUpsOf(rows []row, peers []*system) (all []warmUp) {
	for _, r := range rows {
		for _, w := range r.warmUps() {
			if slices.ContainsFunc(peers, r.measures) && !slices.Contains(all, w) {
				all = append(all, w)
			}
		}
	}
	return all
}

// warmStep is how long each workload runs in one warm-up pass. The coordinator warm-up has no passes, and runs for
// at most warmCoordinatorsMax.
const (
	warmStep            = 5 * time.Second
	warmCoordinatorsMax = 4 * time.Minute
)

// hasLevelled reports whether the warm-up has reached a plateau: none of the last three passes was 3 % faster than
// the best earlier pass.
func hasLevelled(speeds []float64) bool {
	n := len(speeds) - 3
	return n > 0 && slices.Max(speeds[n:]) < 1.03*slices.Max(speeds[:n])
}

// warm runs the benchmarks' workloads on Apache Kafka in repeated passes, until Kafka stops getting faster. No new
// pass starts after `limit`.
func (f *field) warm(ctx context.Context, limit time.Duration, rows []row) error {
	peers := slices.DeleteFunc(slices.Clone(f.systems), func(s *system) bool { return s.maker != apacheKafka })
	loads := warmUpsOf(rows, peers)
	if len(loads) == 0 {
		return nil
	}
	var speeds []float64
	began := time.Now()
	for !hasLevelled(speeds) && time.Since(began) < limit {
		mean := 1.0 // This is the geometric mean of the speeds.
		for i, load := range loads {
			for _, s := range peers {
				speed, err := load.run(ctx, f, s, fmt.Sprintf("warm-%s-%d-%d", s.name, len(speeds), i))
				if err != nil {
					return fmt.Errorf("warm %s: %w", s.name, err)
				}
				mean *= math.Pow(speed, 1/float64(len(loads)*len(peers)))
			}
		}
		speeds = append(speeds, mean)
		fmt.Printf("warming Apache Kafka with %d kinds of load: speed %.4g after %.0f s\n", len(loads), mean, time.Since(began).Seconds())
	}
	f.warmed = fmt.Sprintf(" Kafka had levelled off after %.0f s.", time.Since(began).Seconds())
	if f.levelled = hasLevelled(speeds); !f.levelled {
		f.warmed = strings.Replace(f.warmed, "had", "had not", 1)
	}
	return nil
}

// run runs the warm-up workload once, and returns its throughput. For a fixed-rate workload, it returns the inverse
// of the median latency instead.
func (w warmUp) run(ctx context.Context, f *field, s *system, topic string) (speed float64, err error) {
	if w.client != nil {
		m, err := w.client.measure(ctx, f, s, topic, warmPartitions)
		return m.values["msgs/s"], err
	}
	args := append(strings.Fields(w.args), "-warm", "0s", "-dur", warmStep.String())
	if w.tls {
		args = s.overTLS(args)
	}
	f.freed = time.Time{} // Skip the usual pause before a load, because idle time warms nothing up.
	line, err := f.load(ctx, s.withRetention(), topic, warmPartitions, args)
	values := parse(line).values
	if p50 := values["produce.p50"]; p50 > 0 {
		return 1 / p50, err
	}
	return max(values["msgs/s"], values["req/s"]), err
}
