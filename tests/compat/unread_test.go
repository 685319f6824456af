//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// absentee is a consumer group with its client's default settings. The topic of the same name lists the group in
// retention.groups.
type absentee struct {
	title, name string
	program     program
	op          string
	got         map[string]bool // the record values received
}

// Consumers that would reset to the latest offset stay away for more than ten times the retention time, while every
// broker is killed and a partition is added. They must then receive every record, and the disk space must be freed
// afterwards.
func TestRetentionWaits(t *testing.T) {
	const retention, batch = time.Second, 40
	began := time.Now()
	c := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Set: []string{"log.retention.check.interval.ms=300",
		"log.segment.delete.delay.ms=0", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=3"}})
	all := absentees(t)
	for _, a := range all {
		if err := c.CreateTopics(rig.Topic{Name: a.name, Partitions: 1, Replicas: 3,
			Configs: map[string]string{"retention.groups": a.name, "retention.ms": fmt.Sprint(retention.Milliseconds())}}); err != nil {
			t.Fatal(err)
		}
	}
	written := 0
	write := func(partition int32, opts ...kgo.Opt) {
		cl := rig.NewClient(t, c.Addr(), append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		writeToAll(t, cl, all, partition, written, written+batch)
		written += batch
	}
	// The log then ends with a transaction marker, past which some consumers do not commit.
	write(0, kgo.TransactionalID("shop"))
	catchUp(t, c, all, written)

	left := time.Now()
	for i := 0; i < len(c.Nodes) || time.Since(left) < 10*retention; i++ {
		n := c.Nodes[i%len(c.Nodes)]
		n.Kill()
		write(0)
		if err := n.Start(); err != nil {
			t.Fatal(err)
		}
		if err := c.WaitISR(time.Minute, all[0].name, "__consumer_offsets"); err != nil {
			t.Fatal(err)
		}
	}
	for _, a := range all {
		if _, err := kadm.NewClient(rig.NewClient(t, c.Addr())).CreatePartitions(t.Context(), 1, a.name); err != nil {
			t.Fatal(err)
		}
	}
	write(1)
	write(0)
	<-time.After(3 * retention) // Wait until the last records are past their retention too.
	away := time.Since(left)
	catchUp(t, c, all, written)

	if err := c.Await(time.Minute, func(context.Context) error { return areFreed(c) }); err != nil {
		t.Fatal(err)
	}
	var titles []string
	for _, a := range all {
		titles = append(titles, a.title)
	}
	rig.Record(t, rig.Result{What: "consumers of retention.groups are away while brokers are killed and a partition is added: " +
		"they get every record, and the disks are freed", Acknowledged: int64(written * len(all)), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("away for %d times the retention; %s", away/retention, strings.Join(titles, ", "))})
}

func absentees(t *testing.T) (all []*absentee) {
	for _, x := range []struct {
		name   string
		kip848 bool
	}{{"Apache Kafka Java client", true}, {"confluent-kafka (Python)", true}, {"franz-go", true}, {"sarama", false}, {"kafkajs", false}} {
		p := install(t, clientCalled(x.name))
		all = append(all, &absentee{title: x.name, name: topicName("waits"), program: p, got: map[string]bool{}})
		if x.kip848 {
			all = append(all, &absentee{title: x.name + " with KIP-848", name: topicName("waits"), program: p, op: "new-protocol",
				got: map[string]bool{}})
		}
	}
	return all
}

// writeToAll writes the numbers [from, to) to every topic, in one transaction if the client has a transactional id.
func writeToAll(t *testing.T, cl *kgo.Client, all []*absentee, partition int32, from, to int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var records []*kgo.Record
	for _, a := range all {
		for i := from; i < to; i++ {
			records = append(records, &kgo.Record{Topic: a.name, Partition: partition, Key: []byte("k"), Value: fmt.Append(nil, i)})
		}
	}
	inTransaction := cl.BeginTransaction() == nil
	err := cl.ProduceSync(ctx, records...).FirstErr()
	if err == nil && inTransaction {
		err = cl.EndTransaction(ctx, kgo.TryCommit)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// catchUp runs the consumers until each has received `want` records in total. The consumers commit their offsets
// when they stop.
func catchUp(t *testing.T, c *cluster.Cluster, all []*absentee, want int) {
	t.Helper()
	sessions := make([]*session, len(all))
	for i, a := range all {
		sessions[i] = a.program.open(t)
		r := request{Verb: "group", Mode: "defaults", Op: a.op, Addr: c.Nodes[0].Place.Addr, Topic: a.name, Group: a.name}
		if err := sessions[i].send(r); err != nil {
			t.Fatal(err)
		}
	}
	late := time.After(rig.Limit(time.Minute))
	for i, a := range all {
		for len(a.got) < want {
			select {
			case e, ok := <-sessions[i].events:
				if !ok || e.Event == "end" {
					t.Fatalf("%s has ended: %s", a.title, e.Error)
				}
				if e.Event == "record" {
					a.got[e.Value] = true
				}
			case <-late:
				t.Fatalf("%s has got %d records of %d", a.title, len(a.got), want)
			}
		}
		sessions[i].in.Close()
		if _, err := sessions[i].until("group", time.Minute); err != nil {
			t.Fatal(err)
		}
	}
}

// areFreed returns an error if any broker still has a non-empty segment of the test's topics.
func areFreed(c *cluster.Cluster) error {
	for _, n := range c.Nodes {
		err := filepath.WalkDir(n.Place.DataDir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !strings.HasPrefix(filepath.Base(filepath.Dir(path)), "waits-") || !strings.Contains(d.Name(), ".log") {
				return err
			}
			if info, err := d.Info(); err != nil || info.Size() > 0 {
				return errors.Join(fmt.Errorf("%s is still there", path), err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
