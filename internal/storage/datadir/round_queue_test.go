package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/tests/harness/sizetest"
)

// crowd is a data directory with many logs, which flushes only on request.
type crowd struct {
	d    *Dir
	logs []*log.Log
	told []reported
}

const (
	crowdLogs = busyTogetherAbove + 2
	lastLog   = crowdLogs - 1
)

func openCrowd(ground *env.Test, m mutant) (*crowd, error) {
	c := &crowd{logs: make([]*log.Log, crowdLogs), told: make([]reported, crowdLogs)}
	var err error
	c.d, err = Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler),
		Stepped: true, mutant: m})
	for i := 0; i < crowdLogs && err == nil; i++ {
		topic, id := topicOf(i)
		c.logs[i], _, err = c.d.OpenLog(topic, id, smallConfig())
	}
	return c, err
}

func mustOpenCrowd(t *testing.T, ground *env.Test, m mutant) *crowd {
	t.Helper()
	c, err := openCrowd(ground, m)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.d.Close() }) // the disk may have crashed
	return c
}

func (c *crowd) append(i, size int) error {
	return appendTo(c.d, c.logs[i], &c.told[i], len(c.told[i].ends), size)
}

// load gives every log but the first four batches of 16 KB, which need two flush rounds.
func (c *crowd) load() (err error) {
	for range 4 {
		for i := 1; i < crowdLogs && err == nil; i++ {
			err = c.append(i, 16_000)
		}
	}
	return err
}

func (c *crowd) round() {
	c.d.BeginRound()
	c.d.EndRound()
}

// verify opens the directory on what a crash has left, and compares each log with what was reported durable.
func (c *crowd) verify(ground *env.Test) error {
	after, err := openCrowd(ground, mutantNone)
	if err != nil {
		return err
	}
	for i, l := range after.logs {
		end, want := c.told[i].promise()
		if l.End() < end {
			return fmt.Errorf("log %d ends at %d, but was durable up to %d", i, l.End(), end)
		}
		if got, err := readAll(l, end); err != nil || string(got) != string(want) {
			return errors.Join(err, fmt.Errorf("log %d has other bytes below offset %d", i, end))
		}
	}
	return after.d.Close()
}

func TestRoundQueue_ALittleAppendPassesTheLoad(t *testing.T) {
	c := mustOpenCrowd(t, env.NewTest(1), mutantNone)
	if err := errors.Join(c.load(), c.append(0, 800), c.append(lastLog, 800)); err != nil {
		t.Fatal(err)
	}
	c.round()
	if got, written := c.told[0].told(), c.d.Usage().Written; got != c.logs[0].End() || written > roundBytesMin+littleRoom {
		t.Errorf("after a round of %d bytes, the idle log is durable up to %d of %d", written, got, c.logs[0].End())
	}
	if got := c.told[lastLog].told(); got == c.logs[lastLog].End() {
		t.Errorf("a little append has passed the queued batches of its log, which is durable up to %d", got)
	}
	if err := c.d.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, l := range c.logs {
		if got := c.told[i].told(); got != l.End() {
			t.Errorf("after a barrier, log %d is durable up to %d of %d", i, got, l.End())
		}
	}
	if syncs := c.d.stats.BulkSyncs.Load(); syncs > 0 || c.d.mu.queue.bytes != 0 {
		t.Errorf("%d segments were fsynced, and %d bytes count as queued", syncs, c.d.mu.queue.bytes)
	}
}

// A busy log whose large batch took the bulk lane must return to the journal, although the log never pauses.
func TestRoundQueue_ABusyLogLeavesTheBulkLane(t *testing.T) {
	c := mustOpenCrowd(t, env.NewTest(1), mutantNone)
	err := c.append(0, 100_000)
	for range 5 {
		c.d.mu.synced, c.d.mu.syncing = c.d.takeBulk(), false
		err = errors.Join(err, c.append(0, 16_000))
		c.round()
		err = errors.Join(err, c.append(0, 16_000))
	}
	if err = errors.Join(err, c.d.Barrier(t.Context())); err != nil {
		t.Fatal(err)
	}
	if syncs := c.d.stats.BulkSyncs.Load(); syncs != 1 || c.told[0].told() != c.logs[0].End() {
		t.Errorf("%d segments were fsynced, and the log is durable up to %d of %d", syncs, c.told[0].told(), c.logs[0].End())
	}
}

// mix puts a large batch, small batches and a cut behind the queued rounds of some logs.
func (c *crowd) mix() error {
	if err := errors.Join(c.load(), c.append(lastLog, 100_000), c.append(lastLog, 16_000), c.append(0, 800)); err != nil {
		return err
	}
	c.round()
	if err := c.d.Barrier(c.d.ctx); err != nil {
		return err
	}
	if !c.d.checkpoint(c.d.noted(), forSpace) {
		return errors.New("the checkpoint has failed")
	}
	if err := c.load(); err != nil {
		return err
	}
	return cutAndGoOn(c.d, c.logs[lastLog-1], &c.told[lastLog-1])
}

func TestRoundQueue_CrashAtEveryWrite(t *testing.T) {
	for k, crashed := 0, true; crashed; k += sizetest.Pick(53, 1) {
		ground := env.NewTest(1)
		c := mustOpenCrowd(t, ground, mutantNone)
		ground.Disk.CrashAfter(k)
		err := c.mix()
		if crashed = ground.Disk.Crashed(); err != nil && !crashed {
			t.Fatal(err)
		}
		if err := c.verify(ground.Crash(uint64(k))); err != nil {
			t.Fatalf("crash at operation %d: %v", k, err)
		}
	}
}

// What the bulk lane has fsynced must not be reported before the log's queued rounds are durable.
func TestRoundQueue_TheBulkLaneFollowsTheQueue(t *testing.T) {
	for _, m := range []mutant{mutantNone, mutantLaneFirst} {
		c := mustOpenCrowd(t, env.NewTest(1), m)
		if err := errors.Join(c.load(), c.append(lastLog, 100_000)); err != nil {
			t.Fatal(err)
		}
		c.round()
		if early := c.told[lastLog].told() == c.logs[lastLog].End(); early != (m == mutantLaneFirst) {
			t.Errorf("mutant %d: after the first round, the log is durable up to %d of %d", m, c.told[lastLog].told(),
				c.logs[lastLog].End())
		}
	}
}

func TestRoundQueue_AFenceFollowsTheQueue(t *testing.T) {
	ground := env.NewTest(1)
	c := mustOpenCrowd(t, ground, mutantNone)
	if err := c.load(); err != nil {
		t.Fatal(err)
	}
	to := c.told[lastLog].ends[1]
	c.told[lastLog].forget(to)
	if err := errors.Join(c.d.Fence(t.Context(), c.logs[lastLog].Key(), to), c.logs[lastLog].TruncateSuffix(to)); err != nil {
		t.Fatal(err)
	}
	if after := mustOpenCrowd(t, ground.Crash(1), mutantNone); after.logs[lastLog].End() != to {
		t.Errorf("the log was cut at %d, and ends at %d after a crash", to, after.logs[lastLog].End())
	}
}
