package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// Idle brokers use CPU too, so all clusters but the measured one are frozen with SIGSTOP.

// kafkaTimeouts keep Kafka's controller and ISRs unchanged through a freeze. Holdfast keeps its defaults.
var kafkaTimeouts = []string{
	"broker.session.timeout.ms=3600000", "controller.quorum.fetch.timeout.ms=3600000", "replica.lag.time.max.ms=3600000",
}

// readyMax bounds each wait for a cluster between measurements.
const readyMax = time.Minute

// freezeExcept lets only the cluster `awake` run, which may be nil.
func (f *field) freezeExcept(awake *cluster) {
	for _, c := range f.running {
		signal := syscall.SIGSTOP
		if c == awake {
			signal = syscall.SIGCONT
		}
		for _, p := range c.procs {
			p.Signal(signal)
		}
	}
}

// switchTo freezes the other systems, and waits until all brokers of s are in sync.
func (f *field) switchTo(ctx context.Context, s *system) error {
	c := f.running[s.program()]
	f.freezeExcept(c)
	if c == nil { // The measurement starts its own brokers.
		return nil
	}
	for _, p := range c.procs {
		if !p.Alive() {
			return fmt.Errorf("a broker has ended:\n%s", p.Tail(2000))
		}
	}
	return await(ctx, c.checkInSync)
}

// checkInSync returns an error unless every broker is registered, and every replica is in its ISR.
func (c *cluster) checkInSync(ctx context.Context) error {
	cl, err := kgo.NewClient(rig.Options(c.addr)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	m, err := kadm.NewClient(cl).Metadata(ctx)
	if err != nil {
		return err
	}
	return inSync(m, len(c.procs))
}

func inSync(m kadm.Metadata, brokers int) error {
	if len(m.Brokers) < brokers {
		return fmt.Errorf("only %d of %d brokers are registered", len(m.Brokers), brokers)
	}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			if headless(p) || len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("%s-%d is not in sync: leader %d, ISR %v, replicas %v", t.Topic, p.Partition, p.Leader, p.ISR, p.Replicas)
			}
		}
	}
	return nil
}

// awaitReplicas writes one record to each partition of a new topic. Kafka reports full ISRs seconds before it has
// created all replicas, and a load that began then would understate its rate.
func (c *cluster) awaitReplicas(ctx context.Context, topic string, partitions int) error {
	cl, err := kgo.NewClient(rig.Options(c.addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())...)
	if err != nil {
		return err
	}
	defer cl.Close()
	var records []*kgo.Record
	for p := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: topic, Partition: p})
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}

// awaitPurge waits until a deleted topic's files are gone. A frozen cluster would keep them, and fill the disk.
func (c *cluster) awaitPurge(ctx context.Context, topic string) error {
	return await(ctx, func(context.Context) (err error) {
		for _, dir := range c.dataDirs {
			err = errors.Join(err, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
				if strings.Contains(filepath.Base(path), topic+"-") {
					return fmt.Errorf("%s still exists", path)
				}
				return nil
			}))
		}
		return err
	})
}

// await repeats `check` until it returns nil, for at most readyMax.
func await(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, readyMax)
	defer cancel()
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		if pause(ctx, 100*time.Millisecond); ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
}
