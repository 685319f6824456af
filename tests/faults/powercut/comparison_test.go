//go:build rig

package powercut_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// Each system acknowledges the same writes before each power cut.
const (
	comparedCuts  = 4
	writesPerCut  = 2500
	writeInterval = 20 * time.Millisecond
	writeSize     = 1024
	// By default, Linux has written dirty pages back after 35 s. The test syncs Kafka's disks then, so that a machine with a
	// longer vm.dirty_expire_centisecs does not inflate Kafka's loss.
	writebackAfter = 35 * time.Second

	comparisonTimeout = 3 * time.Minute
)

var comparedTopic = rig.Topic{Name: "orders", Partitions: 6, Replicas: 3}

// This test and the next two give Holdfast and Apache Kafka the same writes and power cuts. What Kafka loses fails no test.
func TestPowerCutOfThreeOfHoldfast(t *testing.T) {
	if report := compare(t, rig.Holdfast{}, "Holdfast"); !report.OK() {
		t.Error(report)
	}
}

func TestPowerCutOfThreeOfApacheKafka(t *testing.T) {
	compare(t, rig.ApacheKafka{}, "Apache Kafka in its default mode")
}

func TestPowerCutOfThreeOfKafkaWithFsync(t *testing.T) {
	compare(t, rig.ApacheKafka{Flush: true}, "Apache Kafka with fsync")
}

// compare cuts the power of three brokers directly after the last acknowledgement of each round, and records what is lost.
func compare(t *testing.T, target rig.Target, name string) history.Report {
	if !rig.Full() {
		t.Skip("belongs to full runs (HOLDFAST_RIG_FULL=1)")
	}
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	began, seed, ledger := time.Now(), rig.Seed(t), rig.NewLedger()
	disks, rng := machines(t, target, 3, false), rand.New(rand.NewPCG(seed, 0))
	c := cluster.New(t, cluster.Options{Target: target, Dir: rig.TempDir(t), Roots: disks.Roots})
	defer c.End()
	must(c.Start())
	must(c.CreateTopics(comparedTopic))
	writeBack := disks.Prepared
	if writeBack == nil {
		writeBack = func() error { return nil } // Holdfast gets no help.
	}
	must(writeBack())
	out := rig.Outcome{Rounds: comparedCuts}
	for range comparedCuts {
		written := make(chan error, 1)
		time.AfterFunc(writebackAfter, func() { written <- writeBack() })
		must(errors.Join(writeSteadily(t, c.Addr(), ledger), <-written))
		must(disks.Accident(c, rng))
		restarted := time.Now()
		must(c.Start())
		out.Restarts = append(out.Restarts, time.Since(restarted))
		must(c.WaitISR(comparisonTimeout, comparedTopic.Name))
		must(rig.Audit(c.Addr(), ledger, []rig.Topic{comparedTopic}, comparisonTimeout))
		t.Logf("%d of %d writes are lost", ledger.Report().Count(history.LostWrite), ledger.Acks())
	}
	out.Report, out.Seconds = ledger.Report(), time.Since(began).Seconds()
	if got := out.Report.Acknowledged; got != comparedCuts*writesPerCut {
		t.Errorf("%d writes were acknowledged, want %d", got, comparedCuts*writesPerCut)
	}
	rig.Record(t, out.Result("for comparison: three brokers of "+name+", power cut of all", seed))
	return out.Report
}

// writeSteadily sends one round of writes with acks=all, and waits for their answers.
func writeSteadily(t *testing.T, addr string, ledger *rig.Ledger) error {
	ctx, cancel := context.WithTimeout(t.Context(), comparisonTimeout)
	defer cancel()
	producer := rig.NewClient(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer producer.Close()
	var writer history.Writer
	ledger.Do(func(c *history.Checker) { writer = c.AddWriter(true) })
	began := time.Now()
	for i := range int32(writesPerCut) {
		time.Sleep(time.Until(began.Add(time.Duration(i) * writeInterval)))
		record := &kgo.Record{Topic: comparedTopic.Name, Partition: i % comparedTopic.Partitions, Value: make([]byte, writeSize)}
		var value history.Value
		ledger.Do(func(c *history.Checker) {
			value = c.Invoke(writer, kafka.TopicPartition{Topic: record.Topic, Partition: kafka.PartitionIndex(record.Partition)})
		})
		value.Encode(record.Value)
		producer.Produce(ctx, record, func(r *kgo.Record, err error) {
			if err == nil {
				ledger.Acknowledge(value, r.Offset)
			}
		})
	}
	return producer.Flush(ctx)
}
