package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/rig"
)

// idleTopic is the number of partitions in each of the unused topics.
const idleTopic = 1000

// idleDefault returns the default number of idle partitions: 15,000, or fewer if this machine's open file limit
// requires it. It leaves room for the partitions of the workloads and of consumer groups.
func idleDefault() int {
	const wanted, others = 15_000, 100
	if most := config.LogsMax(vfs.OS{}.OpenFiles()); most > 0 {
		return max(1, min(wanted, most-others))
	}
	return wanted
}

// idlePartitions measures the cost of unused partitions. It runs two clusters of the same system at once, only one
// of which has many idle partitions, and loads them alternately.
func (r row) idlePartitions(ctx context.Context, f *field, s *system) (measurement, error) {
	var pair [2]*system
	for i, name := range []string{"plain", "crowded"} {
		c, err := f.launch(s, filepath.Join(f.dir, s.name+"-"+name))
		if err != nil {
			return measurement{}, err
		}
		defer f.end(c)
		own := *s
		own.cluster, pair[i] = c, &own
		if s.maker != apacheKafka || f.o.warm == 0 {
			continue
		}
		for k, args := range [][]string{r.args, oneInTurn} {
			args = slices.Concat(args, []string{"-dur", (f.o.warm / 4).String()})
			if _, err := f.load(ctx, &own, fmt.Sprint("warm-", k), r.partitions, args); err != nil {
				return measurement{}, err
			}
		}
	}
	err := errors.Join(f.makeIdle(ctx, pair[0], "few", r.partitions), f.makeIdle(ctx, pair[1], "few", r.partitions),
		f.makeIdle(ctx, pair[1], "idle", f.o.idle))
	if err != nil {
		return measurement{}, err
	}
	m := measurement{values: map[string]float64{}}
	if err := f.atRest(ctx, pair, m.values); err != nil {
		return m, err
	}
	for key, args := range map[string][]string{"msgs/s": r.args, "p50": oneInTurn} {
		args = slices.Concat(args, []string{"-dur", f.o.dur.String()})
		var crowded, ratios []float64
		for block := range f.o.blocks {
			var got [2]float64
			for _, i := range [][]int{{0, 1}, {1, 0}}[block%2] {
				line, err := f.load(ctx, pair[i], fmt.Sprintf("b%d-%s", block, args[0]), r.partitions, args)
				if err != nil {
					return m, err
				}
				if got[i] = parse(line).values[key]; got[i] == 0 {
					return m, fmt.Errorf("nothing was acknowledged in time; -warm or -dur is too short: %s", line)
				}
			}
			fmt.Printf("block %d %-9s %-9s %s: %g plain, %g crowded\n", block, r.name, s.name, key, got[0], got[1])
			crowded, ratios = append(crowded, got[1]), append(ratios, got[1]/got[0])
		}
		m.values[key], m.values[key+".ratio"] = median(crowded), median(ratios)
	}
	return m, nil
}

// makeIdle creates topics with the given total number of partitions, and waits until every partition has a leader.
func (f *field) makeIdle(ctx context.Context, s *system, name string, partitions int) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(rig.Options(s.addr, kgo.RequestTimeoutOverhead(time.Minute))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	adm.SetTimeoutMillis(120_000)
	for made := 0; made < partitions; made += idleTopic {
		t := rig.Topic{Name: fmt.Sprint(name, "-", made), Partitions: int32(min(idleTopic, partitions-made)), Replicas: int16(f.brokers)}
		if err := rig.CreateTopic(ctx, adm, t); err != nil {
			return err
		}
		if err := awaitLeaders(ctx, adm, t.Name); err != nil {
			return err
		}
		// ListOffsets only succeeds once each leader has created its log.
		for ctx.Err() == nil {
			if ends, err := adm.ListEndOffsets(ctx, t.Name); err == nil && ends.Error() == nil {
				break
			}
			pause(ctx, 100*time.Millisecond)
		}
	}
	return ctx.Err()
}

// atRest waits until both clusters are idle, and then measures how much more CPU and memory the second cluster uses
// than the first.
func (f *field) atRest(ctx context.Context, pair [2]*system, values map[string]float64) error {
	pause(ctx, f.o.rest) // Wait for the first checkpoint of the new logs, whose CPU cost would distort the result.
	before, _, err1 := usageDifference(pair)
	began := time.Now()
	pause(ctx, f.o.rest/3)
	after, memory, err2 := usageDifference(pair)
	values["cores"] = (after - before) / time.Since(began).Seconds()
	values["KB"] = memory / 1000 / float64(f.o.idle*f.brokers)
	return errors.Join(err1, err2, ctx.Err())
}

// usageDifference returns the CPU seconds and resident memory of the second cluster, minus those of the first.
func usageDifference(pair [2]*system) (seconds, memory float64, err error) {
	for i, sign := range []float64{-1, 1} {
		for _, p := range pair[i].procs {
			proc, err := procfs.NewProc(p.PID())
			if err != nil {
				return 0, 0, fmt.Errorf("a broker has ended: %w\n%s", err, p.Tail(2000))
			}
			stat, err := proc.Stat()
			if err != nil {
				return 0, 0, err
			}
			seconds, memory = seconds+sign*stat.CPUTime(), memory+sign*float64(stat.ResidentMemory())
		}
	}
	return seconds, memory, nil
}

// pause sleeps for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
