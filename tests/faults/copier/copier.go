package copier

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/rig"
)

// Input is the topic that is copied. Each transaction copies PerTransaction records, and writes each record to one
// of the OutputPartitions partitions of every output topic.
const (
	Input            = "input"
	PerTransaction   = 2
	OutputPartitions = 3
)

// On average, one transaction in abortOneIn is aborted, and one in replaceOneIn is left open by a producer that is
// then replaced.
const (
	abortOneIn   = 10
	replaceOneIn = 40
)

// stepLimit is the timeout for starting a client and for one transaction. After a timeout, a new client resumes at
// the committed offset.
const stepLimit = 30 * time.Second

// restartPause is the delay before a failed copier restarts. It prevents a busy loop while all brokers are down.
const restartPause = 200 * time.Millisecond

// Copier copies one partition of the input topic to the output topics, in transactions.
type Copier struct {
	Addr      string
	Partition int32
	Version   Version
	Network   *Network // If Network is nil, no request is delayed, and the brokers may use TLS.
	Ledger    *Ledger
	Rand      *rand.Rand
	// Report is called with the error that ended a client. Fail is called with a violation of exactly-once
	// semantics.
	Report, Fail func(error)

	// Copied is the latest input offset that is known to be committed for the group.
	Copied atomic.Int64
	// pending is true if a commit beyond Copied was requested and its outcome is unknown.
	pending bool
	// zombie is a producer that has left a transaction open and is about to be fenced by its replacement.
	zombie *Transactor
}

func (c *Copier) source() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: Input, Partition: kafka.PartitionIndex(c.Partition)}
}

// Run copies records until the context ends. After an error it starts over with a new client, like an application
// that was restarted.
func (c *Copier) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := c.runClient(ctx); err != nil && ctx.Err() == nil {
			c.Report(err)
			wait(ctx, restartPause)
		}
	}
	if c.zombie != nil {
		c.zombie.Close()
	}
}

// runClient starts one transactional client, and copies with it until an error occurs or the client is to be
// replaced.
func (c *Copier) runClient(ctx context.Context) error {
	t, err := c.start(ctx)
	if err != nil {
		return err
	}
	defer func() {
		if c.zombie != t {
			t.Close()
		}
	}()
	from := map[string]map[int32]kgo.Offset{Input: {c.Partition: kgo.NewOffset().At(c.Copied.Load())}}
	reader, err := kgo.NewClient(rig.Options(c.Addr, kgo.ConsumePartitions(from), kgo.FetchMaxWait(time.Second))...)
	if err != nil {
		return err
	}
	defer reader.Close()
	var records []*kgo.Record
	for c.zombie == nil {
		for len(records) < PerTransaction && ctx.Err() == nil {
			records = append(records, reader.PollFetches(ctx).Records()...)
		}
		if ctx.Err() != nil {
			return nil
		}
		outcome, err := c.transact(ctx, t, records[:PerTransaction])
		if err != nil {
			return err
		}
		if outcome == Committed {
			records = records[PerTransaction:]
		}
	}
	return nil
}

// start creates a transactional producer, which fences the previous producer, and fetches the group's committed
// offset from which to resume.
func (c *Copier) start(ctx context.Context) (*Transactor, error) {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	var more []kgo.Opt
	if c.Network != nil {
		more = append(more, kgo.Dialer(c.Network.Dial))
	}
	t, err := NewTransactor(ctx, c.Addr, fmt.Sprintf("copier-%d", c.Partition), c.Version, more...)
	if err != nil {
		return nil, err
	}
	if c.zombie != nil {
		if c.zombie.EndTransaction(ctx, kgo.TryCommit) == nil {
			c.Fail(fmt.Errorf("copier %d: a client that was replaced has committed", c.Partition))
		}
		c.zombie.Close()
		c.zombie = nil
	}
	position, err := t.CommittedOffset(ctx, c.source())
	if err != nil {
		t.Close()
		return nil, err
	}
	if known := c.Copied.Load(); position != known && (!c.pending || position != known+PerTransaction) {
		c.Fail(fmt.Errorf("copier %d (version %d): its group is at %d, and %d was committed", c.Partition, c.Version, position, known))
	}
	c.Copied.Store(position)
	c.pending = false
	return t, nil
}

// transact copies the records in one transaction, and returns the transaction's outcome.
func (c *Copier) transact(ctx context.Context, t *Transactor, records []*kgo.Record) (Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	number := c.Ledger.Begin(Source{c.Partition, records[0].Offset}, len(records))
	next := records[len(records)-1].Offset + 1
	var copies []*kgo.Record
	for _, r := range records {
		for _, topic := range Outputs {
			value := Copy{Source: Source{c.Partition, r.Offset}, Transaction: number}.value()
			copies = append(copies, &kgo.Record{Topic: topic, Partition: c.Rand.Int32N(OutputPartitions), Value: value})
		}
	}
	if err := t.BeginTransaction(); err != nil {
		return Aborted, err
	}
	// Close the client on timeout. That is the only way to make franz-go abandon records that may have been
	// written.
	stop := context.AfterFunc(ctx, t.Close)
	defer stop()
	if err := errors.Join(t.ProduceSync(ctx, copies...).FirstErr(), t.CommitOffset(ctx, c.source(), next)); err != nil {
		return Aborted, err
	}
	switch {
	case c.Rand.IntN(replaceOneIn) == 0:
		c.zombie = t
		return Aborted, nil
	case c.Rand.IntN(abortOneIn) == 0:
		return Aborted, t.EndTransaction(ctx, kgo.TryAbort)
	}
	c.Ledger.SetOutcome(number, Unknown)
	c.pending = true
	if err := t.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return Unknown, err
	}
	c.Ledger.SetOutcome(number, Committed)
	c.Copied.Store(next)
	c.pending = false
	return Committed, nil
}
