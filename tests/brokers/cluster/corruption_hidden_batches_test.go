package cluster_test

import (
	"errors"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/brokertest"
)

// Every replica starts without a stored producer table, and skips a corrupt batch. Idempotent producers wait until an operator
// gives the batch up. Then they can write at the leader, and at the replica that leads next.
func TestHiddenBatches_GivingThemUpEndsTheWait(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const magicAt, line = 16, "idempotent producers cannot write to orders-0"
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 64, AdminListeners: true,
			Settings: []string{"log.segment.bytes", "1048576"}})
		defer f.StopAll()
		c := f.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		f.CreateTopic(c, "orders", 1, 3)
		for range 12 {
			if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: make([]byte, 100_000)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		f.StopAll()
		for _, b := range f.Brokers {
			err := b.Env.Disk.FlipBit(logfile.Path(path.Join(brokertest.DataDir, "orders-0"), 0, logfile.SuffixLog), magicAt)
			for _, name := range b.Files("orders-0", logfile.SuffixWindow) {
				err = errors.Join(err, b.Env.Disk.Remove(path.Join(brokertest.DataDir, name)))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		f.StartAll()
		f.AwaitISR(c, "orders", 0, 3)
		written := make(chan error, 1)
		c.Produce(t.Context(), &kgo.Record{Topic: "orders"}, func(_ *kgo.Record, err error) { written <- err })
		<-time.After(10 * time.Second)
		leader := f.Leader(c, "orders", 0)
		for _, b := range f.Brokers {
			if _, body := b.Get("/healthz"); strings.Contains(body, line) != (b == leader) {
				t.Errorf("health of broker %d = %s, want %q only from the leader, broker %d", b.ID, body, line, leader.ID)
			}
		}
		if len(written) > 0 {
			t.Fatalf("the write ends with %v, want it to wait", <-written)
		}
		if text := brokertest.RecoverOrders(t, c, int32(leader.ID), "three disks", true); !strings.HasPrefix(text, "0 ") {
			t.Fatalf("nothing is given up: %s", text)
		}
		if err := <-written; err != nil {
			t.Errorf("the write that has waited ends with %v, want no error", err)
		}
		<-time.After(10 * time.Second) // The followers copy the gap.
		if err := leader.Stop(); err != nil {
			t.Fatal(err)
		}
		f.Produce(c, "orders", 0, 13, 14)
	})
}
