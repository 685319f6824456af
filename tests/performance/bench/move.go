package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"holdfast/tests/harness/rig"
)

// The reassignment benchmark uses a topic of 1.2 GB in 12 partitions. Three brokers each copy 300 MB from the
// fourth, which takes about ten seconds with the default throttle. The load runs slightly longer, so that it covers
// every leader change.
const (
	reassignRecords = 1_200_000
	reassignLoad    = 12 * time.Second
)

func reassignRow() row {
	return row{name: "move", title: "latency of writing 2,000 records of 1 KiB a second while all replicas are reassigned off " +
		"one of four brokers", brokers: []int{3}, moves: true, partitions: 12,
		systems: []string{"holdfast"}, args: []string{"lat", "-rate", "2000", "-size", "1024", "-warm", "1s"},
		figures: []figure{
			{"produce p99", "produce.p99", "ms", nil},
			{"p99 write latency during the reassignment ÷ p99 without a reassignment", "ratio", "", floors{3: {most("", 2)}}},
			{"reassignment time", "seconds", "s", nil},
		}}
}

// duringReassign measures produce latency twice: on a quiet cluster, and while a broker is drained with the default
// reassignment throttle.
func (r row) duringReassign(ctx context.Context, f *field, s *system) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, clientMax)
	defer cancel()
	four, own := *f, *s
	four.brokers, four.tls = f.brokers+1, false
	if own.cluster, err = four.launch(s, filepath.Join(f.dir, s.name+"-move")); err != nil {
		return m, err
	}
	defer f.end(own.cluster)
	if _, err := own.makeTopic(ctx, rig.Topic{Name: r.name, Partitions: int32(r.partitions), Replicas: int16(f.brokers)}); err != nil {
		return m, err
	}
	fill := []string{"prod", "-size", "1024", "-linger", "5ms", "-warm", "0s", "-total", strconv.Itoa(reassignRecords)}
	if _, err := f.kbenchOn(ctx, &own, r.name, r.partitions, fill); err != nil {
		return m, err
	}
	pause(ctx, 5*time.Second) // Wait until the disk is idle.
	args := slices.Concat(r.args, []string{"-dur", reassignLoad.String()})
	alone, err := f.kbenchOn(ctx, &own, r.name, r.partitions, args)
	if err != nil {
		return m, err
	}
	var took time.Duration
	drained := make(chan error, 1)
	go func() {
		pause(ctx, time.Second) // Let the load warm up first.
		began := time.Now()
		err := drain(ctx, f.holdfast, own.cluster, four.brokers)
		took = time.Since(began)
		drained <- err
	}()
	line, err := f.kbenchOn(ctx, &own, r.name, r.partitions, args)
	if err = errors.Join(err, <-drained); err != nil {
		return m, err
	}
	if m = parse(line); m.values["errs"] > 0 {
		return m, fmt.Errorf("the load had errors: %s", line)
	}
	m.values["seconds"], m.values["alone.p99"] = took.Seconds(), parse(alone).values["produce.p99"]
	m.values["ratio"] = m.values["produce.p99"] / m.values["alone.p99"]
	return m, nil
}

func drain(ctx context.Context, binary string, c *cluster, broker int) error {
	cmd := exec.CommandContext(ctx, binary, "cluster", "drain", strconv.Itoa(broker), "--yes", "--wait", "2m", "-b", c.addr)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+c.dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("drain broker %d: %w\n%s", broker, err, out)
	}
	return nil
}
