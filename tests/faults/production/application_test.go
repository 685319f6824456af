//go:build rig

package production_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/drill"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// applicationID is the transactional id and the group of an application.
const applicationID = "app-billing"

// application is a load whose ledger knows when each record and group offset was committed. In each step it writes to
// every partition, both with and without a transaction, and commits offsets. It aborts every third transaction.
type application struct {
	*drill.Ledger
	t          *testing.T
	partitions []sites.Partition
	rng        *rand.Rand
	steps      atomic.Int64
	// kill stops the application at once, and may leave a transaction open.
	kill func()
}

func startApplication(t *testing.T, addr string, seed uint64, topics ...rig.Topic) *application {
	a := &application{Ledger: drill.NewLedger(), t: t, rng: rand.New(rand.NewPCG(seed, 1))}
	for _, topic := range topics {
		for p := range topic.Partitions {
			a.partitions = append(a.partitions, sites.Partition{Topic: topic.Name, Partition: p})
		}
	}
	a.kill = runUntilStopped(t, func(ctx context.Context) {
		for err := a.run(ctx, addr); ctx.Err() == nil; err = a.run(ctx, addr) {
			t.Logf("the application restarts: %v", err)
		}
	})
	return a
}

// run repeats the steps with new clients, until one fails.
func (a *application) run(ctx context.Context, addr string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	options := rig.Options(addr, longTimeout, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	plain, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, plain.Close) // A cancelled context alone does not end a write that was sent.
	transactional, err := kgo.NewClient(append(options, kgo.TransactionalID(applicationID))...)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, transactional.Close)
	for ; ; a.steps.Add(1) {
		time.Sleep(200 * time.Millisecond)
		if err := a.step(ctx, plain, transactional); err != nil {
			return err
		}
	}
}

func (a *application) step(ctx context.Context, plain, transactional *kgo.Client) error {
	if err := transactional.BeginTransaction(); err != nil {
		return err
	}
	aborts := a.steps.Load()%3 == 2
	inside, err := a.write(ctx, transactional, aborts)
	if err != nil {
		return err
	}
	outside, err := a.write(ctx, plain, false)
	if err != nil {
		return err
	}
	a.Commit(outside, time.Now())
	if err := transactional.EndTransaction(ctx, kgo.TransactionEndTry(!aborts)); err != nil {
		return err
	}
	if !aborts {
		a.Commit(inside, time.Now())
	}
	return a.commitOffsets(ctx, plain)
}

func (a *application) write(ctx context.Context, client *kgo.Client, toBeAborted bool) (records []*kgo.Record, _ error) {
	for _, p := range a.partitions {
		for range 1 + a.rng.IntN(10) {
			records = append(records, &kgo.Record{Topic: p.Topic, Partition: p.Partition, Timestamp: time.Now(),
				Key: fmt.Append(nil, a.rng.Uint32()), Value: fmt.Appendf(nil, "%*d", a.rng.IntN(300), a.rng.Uint64())})
		}
	}
	a.Send(records, toBeAborted)
	return records, client.ProduceSync(ctx, records...).FirstErr()
}

// commitOffsets commits the middle of each partition, which cannot be confused with a reset to its start or end.
func (a *application) commitOffsets(ctx context.Context, client *kgo.Client) error {
	var offsets kadm.Offsets
	for _, p := range a.partitions {
		offsets.AddOffset(p.Topic, p.Partition, a.End(p)/2, -1)
	}
	if err := kadm.NewClient(client).CommitAllOffsets(ctx, applicationID, offsets); err != nil {
		return err
	}
	for _, p := range a.partitions {
		a.CommitOffset(p, a.End(p)/2, time.Now())
	}
	return nil
}

// awaitSteps waits for ten further steps.
func (a *application) awaitSteps() {
	a.t.Helper()
	goal := a.steps.Load() + 10
	sites.Await(a.t, "the application makes progress", func() error {
		if steps := a.steps.Load(); steps < goal {
			return fmt.Errorf("it has made %d of %d steps", steps, goal)
		}
		return nil
	})
}

// check adds to `result` how the logs differ from what was committed before the time `by`. It also checks that the
// cluster at addr has the group's offsets of that time, or later ones.
func (a *application) check(addr string, logs sites.Logs, by time.Time, result *rig.Result) {
	a.t.Helper()
	v := a.Judge(logs, by, by)
	result.Acknowledged += int64(v.Kept + len(v.Lost))
	result.Lost += int64(len(v.Lost))
	result.Other += int64(len(v.Wrong))
	if faults := append(v.Lost, v.Wrong...); len(faults) > 0 || v.Kept == 0 || v.Aborted == 0 {
		a.t.Errorf("%d records are kept, %d aborted, %d lost and %d wrong:\n%.3000s",
			v.Kept, v.Aborted, len(v.Lost), len(v.Wrong), strings.Join(faults, "\n"))
	}
	admin := kadm.NewClient(rig.NewClient(a.t, addr, longTimeout))
	defer admin.Close()
	var offsets kadm.OffsetResponses
	sites.Await(a.t, "the group's offsets are known", func() (err error) {
		offsets, err = admin.FetchOffsets(within(a.t), applicationID)
		return errors.Join(err, offsets.Error())
	})
	for _, p := range a.partitions {
		got, least, most := offsets[p.Topic][p.Partition].At, a.CommittedOffset(p, by), a.End(p)/2
		if least == 0 || got < least || got > most {
			a.t.Errorf("the group is at offset %d of %v, want %d to %d", got, p, least, most)
		}
	}
}
