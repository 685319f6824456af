package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// warmUp is a workload that makes Apache Kafka's JVM compile the code paths that some benchmarks use.
type warmUp struct {
	client *client
	job    string // job names a row whose job runs at a fraction of its size.
	args   string // args are the arguments for kbench. They are used without a client or a job.
	tls    bool
	// partitions replaces warmPartitions if it is not 0.
	partitions int
	topicCodec string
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
	case r.job != nil:
		return []warmUp{{job: r.name}}
	case r.replay != 0 || r.history && r.tls:
		return []warmUp{{args: "prod -size 1024 -linger 5ms -groups 1", tls: r.tls}, {args: reading.args}}
	case r.alone() || r.args == nil:
		return nil
	case r.args[0] == "prod":
		return []warmUp{{args: strings.Join(r.args, " "), tls: r.tls, partitions: r.partitions, topicCodec: r.topicCodec}}
	case slices.Contains(r.args, "-acks1"):
		return []warmUp{{args: "sync -clients 32 -size 1024 -acks1"}}
	case r.args[0] == "sync":
		return []warmUp{{args: "sync -clients 32 -size 1024"}}
	case slices.Contains(r.args, "-groups"):
		return []warmUp{{args: strings.Join(r.args, " ")}}
	case r.args[0] == "lat" && !r.cold && !r.compacts && r.fill == nil:
		return []warmUp{reading}
	default: // The benchmark fills a topic first, so produce needs a warm-up too.
		return []warmUp{{args: "prod -size 1024 -linger 5ms", tls: r.tls, partitions: warmPartitions}, reading}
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

// The workloads of one warm-up pass share warmPassTime, but each runs for between half a warmStep and a whole one. The
// coordinator warm-up has no passes, and runs for at most warmCoordinatorsMax.
const (
	warmPassTime        = time.Minute
	warmStep            = 10 * time.Second
	warmCoordinatorsMax = 4 * time.Minute
)

// warmMax is the default limit of the warm-up. After that long, Kafka's figures are published even if it still gains.
const warmMax = 20 * time.Minute

// isWarmedUp reports whether the warm-up monitors what the benchmark measures. It does not monitor Kafka's coordinators,
// or the brokers that a benchmark starts for itself.
func (r row) isWarmedUp() bool { return !r.alone() && r.coordinated == nil }

// hasLevelled reports whether the warm-up has reached a plateau: none of the last three passes was 3 % faster than
// the best earlier pass.
func hasLevelled(speeds []float64) bool {
	n := len(speeds) - 3
	return n > 0 && slices.Max(speeds[n:]) < 1.03*slices.Max(speeds[:n])
}

// warm runs the benchmarks' workloads on Apache Kafka in repeated passes, until Kafka stops getting faster. No new
// workload starts after `limit`.
func (f *field) warm(ctx context.Context, limit time.Duration, rows []row) error {
	peers := slices.DeleteFunc(slices.Clone(f.systems), func(s *system) bool { return s.maker != apacheKafka })
	if len(warmUpsOf(rows, peers)) == 0 {
		return nil
	}
	var speeds []float64
	began := time.Now()
	for pass := 0; (f.o.warmFixed || !hasLevelled(speeds)) && time.Since(began) < limit; pass++ {
		speed, err := f.warmPass(ctx, peers, rows, pass, began.Add(limit))
		if err != nil {
			return err
		}
		if speed > 0 {
			speeds = append(speeds, speed)
		}
	}
	f.endWarmUp(speeds, time.Since(began))
	return nil
}

// endWarmUp records the outcome of a warm-up whose passes had these speeds.
func (f *field) endWarmUp(speeds []float64, took time.Duration) {
	f.levelled, f.warmTime = hasLevelled(speeds), took
	f.warmed = fmt.Sprintf(" Kafka had levelled off after a warm-up of %.0f s.", took.Seconds())
	if !f.levelled {
		f.warmed = fmt.Sprintf(" %s after a warm-up of %.0f s, so its best round counts for each figure.",
			notLevelledWords, took.Seconds())
	}
}

// bestRound returns the best value of a figure if the system is a Kafka that had not levelled off. The median would
// understate such a Kafka.
func (r *report) bestRound(row row, fig figure, name string) (best float64, counts bool) {
	isKafka := slices.ContainsFunc(r.f.systems, func(s *system) bool { return s.name == name && s.maker == apacheKafka })
	stillGains := r.f.warmTime > 0 && !r.f.levelled
	values := r.values(row, fig, name)
	switch {
	case !isKafka || !stillGains || !row.isWarmedUp() || len(values) == 0:
		return 0, false
	case fig.key == compilerKey || strings.HasPrefix(fig.key, "disk"): // These describe a round, and have no best value.
		return 0, false
	case fig.isRate():
		return slices.Max(values), true
	}
	return slices.Min(values), true
}

// warmPass runs each workload once, and returns the geometric mean of their speeds, or 0 if the pass is incomplete.
// A system that shares its JVMs with an earlier one runs a single workload, another in each pass, so that the compiler
// sees its code paths.
func (f *field) warmPass(ctx context.Context, peers []*system, rows []row, pass int, end time.Time) (float64, error) {
	var logs []float64
	var failure error
	for k, s := range peers {
		isShared := slices.ContainsFunc(peers[:k], func(earlier *system) bool { return earlier.cluster == s.cluster })
		loads := warmUpsOf(rows, []*system{s})
		for i, load := range loads {
			if isShared && i != pass%len(loads) {
				continue
			}
			if time.Now().After(end) {
				return 0, nil
			}
			step := max(warmStep/2, min(warmStep, warmPassTime/time.Duration(len(loads))))
			speed, err := load.run(ctx, f, s, fmt.Sprintf("warm-%s-%d-%d", s.name, pass, i), step)
			if ctx.Err() != nil {
				return 0, errInterrupted
			}
			if err != nil {
				fmt.Printf("FAILED warming %s: %v\n", s.name, err)
				failure = fmt.Errorf("warm %s: %w", s.name, err)
				continue
			}
			fmt.Printf("warming %s, pass %d, load %d: speed %.6g\n", s.name, pass, i, speed)
			if !isShared {
				logs = append(logs, math.Log(speed))
			}
		}
	}
	if len(logs) == 0 {
		return 0, failure
	}
	if failure != nil { // The other workloads still warm Kafka up.
		return 0, nil
	}
	return math.Exp(mean(logs)), nil
}

// compilerKey names the cores that Kafka's JIT compilers used during a load. It shows how warm Kafka was.
const compilerKey = "jitCPU"

// compilerSeconds returns the CPU time of the brokers' JIT compiler threads, except for threads that have ended.
func (c *cluster) compilerSeconds() (seconds float64) {
	for _, p := range c.procs {
		threads, _ := procfs.AllThreads(p.PID()) // The load reports a broker that has ended.
		for _, thread := range threads {
			if stat, err := thread.Stat(); err == nil && strings.Contains(stat.Comm, " CompilerThre") {
				seconds += stat.CPUTime()
			}
		}
	}
	return seconds
}

// run runs the warm-up workload once, and returns its throughput. For a fixed-rate workload, it returns the inverse
// of the median latency instead, and for a job the MB per CPU second.
func (w warmUp) run(ctx context.Context, f *field, s *system, topic string, d time.Duration) (speed float64, err error) {
	if err := f.switchTo(ctx, s); err != nil {
		return 0, err
	}
	if w.client != nil {
		m, err := w.client.measure(ctx, f, s, topic, warmPartitions)
		return m.values["msgs/s"], err
	}
	if w.job != "" {
		rows, err := chosen([]string{w.job}, f.brokers)
		if err != nil {
			return 0, err
		}
		small := *f
		small.o.records /= 4
		m, err := rows[0].measure(ctx, &small, s, topic)
		return m.values["MB/cpu"], err
	}
	args := append(strings.Fields(w.args), "-warm", "0s", "-dur", d.String())
	if w.tls {
		args = s.overTLS(args)
	}
	line, err := f.load(ctx, s.withRetention().withTopicCodec(w.topicCodec), topic, cmp.Or(w.partitions, warmPartitions), args)
	values := parse(line).values
	if p50 := values["produce.p50"]; p50 > 0 {
		return 1 / p50, err
	}
	return max(values["msgs/s"], values["req/s"]), err
}
