package quorum

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// Each broker registration uses up a start number of the data directory. If a stale copy of the directory
// registered, the original would look like the copy at its next start. A directory is therefore compared with what
// the voters remember of it before it registers (Options.ComparesFirst).
//
// The voters do not know the process's address yet, so they reply on the requesting connection. These replies can
// only prove a directory stale. The right to vote still comes from the replies in recall.go, which reach only the
// process that the voters know as the node.

// RecallSender sends a recall request (what does the voter remember of this data directory?) and returns the reply
// of the voter's Quorum.Recall.
type RecallSender func(ctx context.Context, voter kafka.BrokerID, question []byte) (answer []byte, err error)

const (
	// compareWait is the timeout for voters that do not reply. comparePause is the delay between two rounds of
	// requests.
	compareWait  = time.Second
	comparePause = 20 * time.Millisecond
	// comparePoll is how often sendRecalls checks whether the comparison has already finished through other
	// replies.
	comparePoll = 2 * time.Millisecond
)

// Compare blocks until this data directory may register: every voter was asked, a majority replied, and none of
// those that replied remembers the directory holding more than it does. If the directory is stale, the quorum stops
// and the error wraps ErrOlderCopy.
func (q *Quorum) Compare(ctx context.Context, ask RecallSender) error {
	for {
		var questions []Message
		var may bool
		if err := q.call(ctx, func(c *core) { may, questions = c.mayRegister(), c.questions(c.memory.answered) }); err != nil {
			return err
		}
		if may {
			return nil
		}
		q.sendRecalls(ctx, ask, questions)
		if err := q.call(ctx, func(c *core) { may = c.mayRegister() }); err != nil || may {
			return err
		}
		q.wait(ctx, comparePause)
	}
}

// sendRecalls sends the recall requests to the voters concurrently and passes the replies to the Raft loop. It
// stops waiting after compareWait, or as soon as IsCompared is true.
func (q *Quorum) sendRecalls(ctx context.Context, ask RecallSender, questions []Message) {
	asking, cancel := clock.Within(ctx, q.o.Env.Clock, compareWait)
	defer cancel()
	var group sync.WaitGroup
	for _, m := range questions {
		group.Go(func() {
			answer, err := ask(asking, m.To, m.Bytes)
			if err == nil {
				// On failure, the next call in Compare fails too and reports the error.
				_ = q.call(ctx, func(c *core) { c.handleRecallReply(answer) })
			}
		})
	}
	go func() {
		for !q.IsCompared() && asking.Err() == nil {
			q.wait(asking, comparePoll)
		}
		cancel()
	}()
	group.Wait()
}

// Recall serves a request from a RecallSender. The reply says what this voter remembers of the requester's data
// directory.
func (q *Quorum) Recall(ctx context.Context, question []byte) (answer []byte, err error) {
	if callErr := q.call(ctx, func(c *core) { answer, err = c.serveRecall(question) }); callErr != nil {
		return nil, callErr
	}
	return answer, err
}

var errOtherMember = errors.New("the question is for another directory of this node")

func (c *core) serveRecall(question []byte) ([]byte, error) {
	q, err := decodeRecall(question)
	switch {
	case err != nil:
		return nil, err
	case q.to != c.id || q.kind != recallAsk:
		return nil, errOtherMember
	}
	return c.recallFor(q).encode(), nil
}

// handleRecallReply processes a voter's reply to a recall request. A reply that cannot be decoded is ignored, and
// the request is sent again.
func (c *core) handleRecallReply(answer []byte) {
	if a, err := decodeRecall(answer); err == nil && a.kind == recallAnswer && a.to == c.id && c.bearsOut(a) {
		c.memory.answered[a.from] = true
	}
}

// mayRegister reports whether the check for a stale data directory has finished, so that the broker may register.
// From then on, the voters may remember the current start.
func (c *core) mayRegister() bool {
	if c.failed != nil {
		return false
	}
	if majority, _ := c.majority(c.memory.answered); majority || c.memory.proven {
		c.memory.comparing = false
	}
	return !c.memory.comparing
}

// RecallRequests returns the requests that Quorum.Compare would send to the voters now.
func (s *Stepped) RecallRequests() []Message { return s.c.questions(s.c.memory.answered) }

// Recall is the simulation's equivalent of Quorum.Recall.
func (s *Stepped) Recall(question []byte) ([]byte, error) { return s.c.serveRecall(question) }

// HandleRecallReply processes the reply that a voter's Recall returned.
func (s *Stepped) HandleRecallReply(answer []byte) error {
	if s.err != nil {
		return s.err
	}
	s.c.handleRecallReply(answer)
	return s.settle()
}

// MayRegister reports whether the check for a stale data directory has finished, as Quorum.Compare would by
// returning.
func (s *Stepped) MayRegister() bool { return s.c.mayRegister() }

// Registrations returns the newest locally stored registration of each broker, including those in entries that are
// not applied yet. It must be called before Start.
func (q *Quorum) Registrations() (map[kafka.BrokerID]*meta.Broker, error) {
	invariant.Check(!q.started, "read the entries of a quorum that runs")
	newest := map[kafka.BrokerID]*meta.Broker{}
	for _, b := range q.core.image.Brokers() {
		newest[b.ID] = b
	}
	for _, x := range q.core.store.entries {
		if x.GetType() != pb.EntryNormal || x.GetIndex() <= uint64(q.core.image.Offset()) {
			continue
		}
		records, err := decodeData(x)
		if err != nil {
			return nil, fmt.Errorf("read metadata entry %d: %w", x.GetIndex(), err)
		}
		for _, r := range records {
			switch r := r.(type) {
			case *meta.Broker:
				newest[r.ID] = r
			case *meta.RemoveBroker:
				delete(newest, r.ID)
			}
		}
	}
	return newest, nil
}

// markForwarded marks a RegisterBroker command as coming from another process. It also records whether that process
// has taken over the address of the broker's previous incarnation.
func (q *Quorum) markForwarded(ctx context.Context, command controller.Command) controller.Command {
	r, ok := command.(controller.RegisterBroker)
	if !ok {
		return command
	}
	r.Arrival = controller.Arrival{Forwarded: true}
	if rival := r.LiveIncarnation(q.Image()); rival != nil && q.o.InPlace != nil && q.o.InPlace(ctx, rival, r.Endpoints) {
		r.Arrival.InPlaceOf = rival.Incarnation
	}
	return r
}
