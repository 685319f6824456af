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

// A registration uses up a start number of the directory. If a stale copy got that far, the original would take itself
// for the copy at its next start. So a directory is compared before it registers (Options.ComparesFirst). The voters do
// not know yet where the process is, so they answer on the connection that asks. These answers can only refute: the right
// to vote still comes from the answers of recall.go, which reach nobody but the process that the voters take for the node.

// Asker takes a question to a voter and returns what Recall said there. No answer and no error: it runs a version that
// does not answer this way.
type Asker func(ctx context.Context, voter kafka.BrokerID, question []byte) (answer []byte, err error)

const (
	// compareWait bounds the wait for the voters that are silent, comparePause is the time between two rounds of questions.
	compareWait  = time.Second
	comparePause = 20 * time.Millisecond
	// compareLook is how often one looks whether the other answers have come meanwhile.
	compareLook = 2 * time.Millisecond
)

// Compare returns when this directory may register: every voter was asked, a majority has answered, and nobody recalls
// more than it has. Otherwise the quorum stops, and the error wraps ErrOlderCopy.
func (q *Quorum) Compare(ctx context.Context, ask Asker) error {
	for {
		var questions []Message
		var may bool
		if err := q.call(ctx, func(c *core) { may, questions = c.mayRegister(), c.questions(c.memory.answered) }); err != nil {
			return err
		}
		if may {
			return nil
		}
		q.askAll(ctx, ask, questions)
		if err := q.call(ctx, func(c *core) { may = c.mayRegister() }); err != nil || may {
			return err
		}
		q.wait(ctx, comparePause)
	}
}

// askAll asks side by side and hands the answers to the loop. Nobody is waited for once the member may vote.
func (q *Quorum) askAll(ctx context.Context, ask Asker, questions []Message) {
	asking, cancel := clock.Within(ctx, q.o.Env.Clock, compareWait)
	defer cancel()
	var group sync.WaitGroup
	for _, m := range questions {
		group.Go(func() {
			answer, err := ask(asking, m.To, m.Bytes)
			if err == nil {
				_ = q.call(ctx, func(c *core) { c.takeAnswer(answer) }) // Compare's next call fails as well
			}
		})
	}
	go func() {
		for !q.IsCompared() && asking.Err() == nil {
			q.wait(asking, compareLook)
		}
		cancel()
	}()
	group.Wait()
}

// Recall answers the question of an Asker.
func (q *Quorum) Recall(ctx context.Context, question []byte) (answer []byte, err error) {
	if callErr := q.call(ctx, func(c *core) { answer, err = c.answerQuestion(question) }); callErr != nil {
		return nil, callErr
	}
	return answer, err
}

var errOtherMember = errors.New("the question is for another directory of this node")

func (c *core) answerQuestion(question []byte) ([]byte, error) {
	q, err := decodeRecall(question)
	switch {
	case err != nil:
		return nil, err
	case q.to != c.id || q.kind != recallAsk:
		return nil, errOtherMember
	}
	return c.recallFor(q).encode(), nil
}

// takeAnswer takes what an Asker has brought. What cannot be read is asked for again.
func (c *core) takeAnswer(answer []byte) {
	if len(answer) == 0 {
		c.memory.comparing = false // an older voter answers only to the address of a registration
		return
	}
	if a, err := decodeRecall(answer); err == nil && a.kind == recallAnswer && a.to == c.id && c.bearsOut(a) {
		c.memory.answered[a.from] = true
	}
}

// mayRegister reports whether the comparison before the registration is over. From then on the voters may recall this
// very start.
func (c *core) mayRegister() bool {
	if c.failed != nil {
		return false
	}
	if majority, _ := c.majority(c.memory.answered); majority || c.memory.proven {
		c.memory.comparing = false
	}
	return !c.memory.comparing
}

// Questions are what Compare would ask now.
func (s *Stepped) Questions() []Message { return s.c.questions(s.c.memory.answered) }

// Recall is Quorum.Recall.
func (s *Stepped) Recall(question []byte) ([]byte, error) { return s.c.answerQuestion(question) }

// TakeAnswer takes what Recall has said at a voter.
func (s *Stepped) TakeAnswer(answer []byte) error {
	if s.err != nil {
		return s.err
	}
	s.c.takeAnswer(answer)
	return s.settle()
}

// MayRegister reports whether Compare would return now.
func (s *Stepped) MayRegister() bool { return s.c.mayRegister() }

// Registrations are the newest ones that are stored here, also in entries that are not applied yet. It is for before Start.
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

// forwarded notes in a registration that it has come from another process, and whether that one is where its rival was.
func (q *Quorum) forwarded(ctx context.Context, command controller.Command) controller.Command {
	r, ok := command.(controller.RegisterBroker)
	if !ok {
		return command
	}
	r.Arrival = controller.Arrival{Forwarded: true}
	if rival := r.Rival(q.Image()); rival != nil && q.o.InPlace != nil && q.o.InPlace(ctx, rival, r.Endpoints) {
		r.Arrival.InPlaceOf = rival.Incarnation
	}
	return r
}
