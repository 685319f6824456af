package compat

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/produce"
	"holdfast/internal/platform/units"
)

const (
	batchMin    = 512       // the smallest batch limit that the client accepts
	batchMax    = 100 << 20 // batchMax is the client's limit on a request, and a broker's default socket.request.max.bytes.
	bufferedMax = 32 << 20  // Kafka's default buffer.memory
	linesAhead  = 32
)

// producerRun is the state of one run of kafka-console-producer.
type producerRun struct {
	*tool
	plan   *producerPlan
	client *kgo.Client // client is nil until the first record, because Kafka's tool needs no broker for an empty input.
	sent   int
	tally  tally
}

// tally counts the outcomes of the produced records.
type tally struct {
	mu           sync.Mutex
	acknowledged int
	first        error // first is the error of the first record that was not acknowledged.
	unanswered   bool  // unanswered is true if some record was neither acknowledged nor rejected.
}

func (t *tally) add(_ *kgo.Record, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch produce.OutcomeOf(err) {
	case produce.Acknowledged:
		t.acknowledged++
	case produce.UnknownOutcome:
		t.unanswered = true
	}
	t.first = cmp.Or(t.first, err)
}

func (t *tally) read() (acknowledged int, unanswered bool, first error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.acknowledged, t.unanswered, t.first
}

// run sends records until the input ends, a line is invalid or a signal arrives. It then waits for the outstanding
// acknowledgements.
func (p *producerRun) run(ctx context.Context) error {
	err := p.sendAll(ctx)
	if p.client == nil {
		return err
	}
	defer p.client.Close()
	flushErr := p.flush(ctx)
	if acknowledged, _, first := p.tally.read(); acknowledged < p.sent {
		why := cmp.Or(first, flushErr, errors.New("the client has refused them"))
		err = errors.Join(err,
			fmt.Errorf("%d of %s not acknowledged: %w", p.sent-acknowledged, units.PluralAs(p.sent, "record was", "records were"), why))
	}
	return err
}

// flush waits for all buffered records. A signal does not cancel it, so that lines already read are not dropped.
func (p *producerRun) flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.plan.deliveryMax+ops.TimeoutOverhead)
	defer cancel()
	return p.client.Flush(ctx)
}

// input is one line of stdin, or the error that ended reading.
type input struct {
	line []byte
	err  error
}

// readLines sends the lines of stdin to a channel. It runs in its own goroutine, because a signal does not
// interrupt a read.
func (p *producerRun) readLines(ctx context.Context, to chan<- input) {
	defer close(to)
	const separatorsMax = 64 << 10
	lines := newLineScanner(p.Streams.In, int(min(p.plan.recordMax, batchMax))+separatorsMax)
	for more := true; more; {
		var next input
		if more = lines.Scan(); more {
			next.line = bytes.Clone(lines.Bytes())
		} else if next.err = lines.Err(); next.err == nil {
			return
		}
		select {
		case to <- next:
		case <-ctx.Done():
			return
		}
	}
}

func (p *producerRun) sendAll(ctx context.Context) error {
	lines := make(chan input, linesAhead)
	go p.readLines(ctx, lines)
	for {
		if p.Streams.InTTY && p.Streams.OutTTY {
			if err := p.print(">"); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case next, ok := <-lines:
			if !ok {
				return nil
			}
			if err := p.send(ctx, next); err != nil {
				return fmt.Errorf("stopped at line %d: %w", p.sent+1, err)
			}
		}
	}
}

func (p *producerRun) send(ctx context.Context, in input) error {
	if errors.Is(in.err, bufio.ErrTooLong) {
		return fmt.Errorf("it is longer than max.request.size, %d bytes", p.plan.recordMax)
	}
	if in.err != nil {
		return in.err
	}
	record, err := p.plan.format.parse(in.line)
	if err != nil {
		return err
	}
	if p.client == nil {
		if p.client, err = p.connect(ctx); err != nil {
			return err
		}
	}
	// Without --sync, continue after a rejected record, since the next may succeed. Stop after a timeout, since
	// every further record would wait as long.
	if _, unanswered, first := p.tally.read(); unanswered || first != nil && p.plan.sync {
		return errors.New("an earlier record has failed")
	}
	p.sent++
	p.client.Produce(context.WithoutCancel(ctx), record, p.tally.add)
	if p.plan.sync {
		return p.flush(ctx)
	}
	return nil
}

// connect waits until the topic exists, letting the broker auto-create it, and returns the client that produces to
// it.
func (p *producerRun) connect(ctx context.Context) (*kgo.Client, error) {
	s, err := p.open(p.plan.config, max(p.plan.blockMax, retryPause))
	if err != nil {
		return nil, err
	}
	defer s.close()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &p.plan.topic}}
	q.AllowAutoTopicCreation = true
	err = s.retry(ctx, func(ctx context.Context) error {
		answer, err := q.RequestWith(ctx, cancelableRequestor{s.client})
		if err != nil {
			return err
		}
		for _, t := range answer.Topics {
			err = cmp.Or(err, errorForCode(t.ErrorCode, nil))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", p.plan.topic, err)
	}
	limit := min(max(min(p.plan.recordMax, s.batchLimit(ctx, p.plan.topic)), batchMin), batchMax-batchMin)
	return kgo.NewClient(slices.Concat(p.plan.config.Options(), p.plan.options, []kgo.Opt{
		kgo.DefaultProduceTopic(p.plan.topic), kgo.AllowAutoTopicCreation(), kgo.RecordDeliveryTimeout(p.plan.deliveryMax),
		kgo.ProducerBatchMaxBytes(limit), kgo.MaxBufferedBytes(max(bufferedMax, int(limit))),
	})...)
}

// batchLimit returns the topic's max.message.bytes. Unlike Java's small batches, this client's batches grow to its
// limit, and would be rejected above the topic's. If the config cannot be read it returns batchMax, so that
// max.request.size applies.
func (s *session) batchLimit(ctx context.Context, topic string) int32 {
	ctx, cancel := context.WithTimeout(ctx, ops.TimeoutOverhead)
	defer cancel()
	all, _ := kadm.NewClient(s.client).DescribeTopicConfigs(ctx, topic)
	for _, t := range all {
		for _, c := range t.Configs {
			if n, err := strconv.ParseInt(c.MaybeValue(), 10, 32); c.Key == "max.message.bytes" && err == nil {
				return int32(n)
			}
		}
	}
	return batchMax
}
