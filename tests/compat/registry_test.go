//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// The test repeatedly starts a program that first reads its topic from start to end, as schema registries do.
// Between starts, keys are written and deleted, the topic is compacted, and a broker is killed. In the last round,
// all keys are deleted.
func TestRegistryStarts(t *testing.T) {
	a := app{client: inCI(javaApp("an application that reads a compacted topic as a schema registry does", "Registry"))}
	if !a.chosen() {
		t.Skip("HOLDFAST_COMPAT_CLIENTS does not name it")
	}
	began, b, p := time.Now(), bench{client: a.client, version: a.version()}, install(t, a.client)
	const starts = 4
	b.feature(t, "compacted topic is read to its end at each start", func(t *testing.T) error {
		c, err := a.place(t, p)
		if err != nil {
			return err
		}
		defer c.watch.End()
		r := registry{copying: c, table: map[string]string{}, rng: rand.New(rand.NewPCG(rig.Seed(t), 0))}
		r.client = rig.NewClient(t, c.stand.Addr(), kgo.DefaultProduceTopic(c.in))
		alterTopic(t, r.client, c.in, "cleanup.policy", "compact")
		alterTopic(t, r.client, c.in, "delete.retention.ms", "0")
		for i := 1; i <= starts; i++ {
			if err := r.change(i == starts); err != nil {
				return err
			}
			if err := r.starts(); err != nil {
				return fmt.Errorf("start %d: %w", i, err)
			}
		}
		return nil
	})
	rig.Record(t, rig.Result{
		What:   "a Java program reads a compacted topic from its first offset to its end at each start" + onBrokers(),
		Rounds: starts, Seconds: time.Since(began).Seconds(),
	})
}

type registry struct {
	*copying
	client *kgo.Client
	table  map[string]string
	rng    *rand.Rand
}

// change writes values, deletes a third of the keys (or every key if `all` is true), compacts the topic, and kills
// and restarts a broker.
func (r registry) change(all bool) error {
	var records []*kgo.Record
	for range 2000 {
		key, value := fmt.Sprint("subject-", r.rng.IntN(300)), fmt.Sprint("schema-", r.rng.Uint64())
		records, r.table[key] = append(records, kgo.KeyStringRecord(key, value)), value
	}
	for _, key := range slices.Sorted(maps.Keys(r.table)) {
		if all || r.rng.IntN(3) == 0 {
			records = append(records, &kgo.Record{Key: []byte(key)})
			delete(r.table, key)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := r.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	const lastRecords = 4 // The last record of each partition stays.
	for left := len(records); left > len(r.table)+lastRecords; left = len(readThrough(r.t, r.stand.Addr(), r.in)) {
		if err := errors.Join(compactNow(r.t, r.stand.Addr(), r.in), ctx.Err()); err != nil {
			return fmt.Errorf("%d records for %d keys: %w", left, len(r.table), err)
		}
	}
	return r.watch.Outage(func() error {
		r.stand.Nodes[r.rng.IntN(len(r.stand.Nodes))].Kill()
		if err := r.stand.Start(); err != nil {
			return err
		}
		return r.stand.WaitISR(time.Minute, r.in)
	})
}

// starts runs the program once and checks the key-value table that it prints.
func (r registry) starts() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var said strings.Builder
	cmd := exec.CommandContext(ctx, r.app.run[0], r.app.run[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = r.program.dir, r.env, &said
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("%w: %s", err, tail(said.String()))
	}
	got := map[string]string{}
	for line := range strings.Lines(string(out)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		got[key] = value
	}
	if !maps.Equal(got, r.table) {
		return fmt.Errorf("it has the table %v, want %v", got, r.table)
	}
	return nil
}
