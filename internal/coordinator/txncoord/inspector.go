package txncoord

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/delivery"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

const (
	// inspectEvery is how often the open transactions of the partitions here are looked at.
	inspectEvery = 15 * time.Second
	// inspectAfter is how long one is open before the coordinators are asked about it.
	inspectAfter = time.Minute
	// After a loss they are asked about all, every hurryEvery for hurryFor: a coordinator has to load first.
	hurryEvery, hurryFor = time.Second, 15 * time.Second
	// vouchedFor is how long the word of a coordinator counts that it will end one. It outlasts inspectAfter and a fail-over.
	vouchedFor = 2 * time.Minute
	// An operator's wish is repeated for orderFor: a coordinator answers after answerWithin, and its disk may need longer.
	orderFor, orderPause = 5 * time.Second, 10 * time.Millisecond
	// questionsMax is how many transactions one request asks about.
	questionsMax = 500
)

// Why the inspector puts a transaction in doubt.
const (
	doubtUnknown = "no coordinator knows it"
	doubtEnded   = "its coordinator has ended it, and the marker is lost"
)

// Inspector finds the transactions in this broker's partitions that nobody would end, and ends transactions for operators.
type Inspector struct {
	c    *Coordinator
	kick chan struct{}
	// recoveries is what countRecoveries gave when the inspector last hurried.
	recoveries atomic.Int64

	mu struct {
		sync.Mutex
		seen map[place]sighting // only inspect changes it
	}
}

// sighting is what the inspector knows of an open transaction.
type sighting struct {
	since   time.Time // when it was first seen; a batch's own time is the client's word
	vouched time.Time // when a coordinator last said that it will end it; until then, since
}

// Disowned reports whether coordinators have been asked about an open transaction, and for some time none has said that it
// will end it. Its age says nothing about that: each load of its coordinator gives it the whole timeout again.
func (in *Inspector) Disowned(id kafka.TopicIDPartition, first kafka.Offset) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	s, known := in.mu.seen[place{id, first}]
	return known && in.c.o.Clock.Since(s.vouched) > vouchedFor
}

func (in *Inspector) vouch(t *open) {
	in.mu.Lock()
	defer in.mu.Unlock()
	at := place{t.partition.ID(), t.First}
	in.mu.seen[at] = sighting{since: in.mu.seen[at].since, vouched: in.c.o.Clock.Now()}
}

// place names a transaction in a partition.
type place struct {
	partition kafka.TopicIDPartition
	first     kafka.Offset
}

// open is a transaction that is open in a partition here.
type open struct {
	partition.OpenTransaction
	partition *partition.Partition
}

func (t *open) question() delivery.Question {
	return delivery.Question{Partition: t.partition.ID(), Producer: txn.Producer{ID: t.Producer, Epoch: t.Epoch},
		Number: t.Number, InDoubt: t.Doubt != ""}
}

// countRecoveries gives a number that rises with each forced recovery of a coordinator, and with each entry of the loss ledger:
// a coordinator's log also loses records under its leader, and an entry need not name every partition.
func countRecoveries(image *meta.Image) (sum int64) {
	if losses := image.Losses(); len(losses) > 0 {
		sum = losses[len(losses)-1].Number
	}
	if t := image.TopicByName(kafka.TransactionsTopic); t != nil {
		for _, p := range t.Partitions {
			if p.Forced != nil {
				sum += int64(p.Forced.LeaderEpoch) + 1
			}
		}
	}
	return sum
}

// noticeRecovery wakes the inspector if a coordinator may have lost records since it last looked. It never waits.
func (in *Inspector) noticeRecovery() {
	if countRecoveries(in.c.o.Image()) == in.recoveries.Load() {
		return
	}
	clock.Signal(in.kick)
}

// inspect asks the coordinators about the transactions that are in doubt, or have been seen open for so long.
func (in *Inspector) inspect(ctx context.Context, after time.Duration) {
	for some := range slices.Chunk(in.suspects(after), questionsMax) {
		questions := make([]delivery.Question, len(some))
		for i := range some {
			questions[i] = some[i].question()
		}
		inquiry, err := in.inquire(ctx, delivery.Ask, questions)
		if err != nil {
			return // nothing is decided by old metadata; the next look asks again
		}
		for i := range some {
			if inquiry.Answer(i).Finding == delivery.Pending {
				in.vouch(&some[i])
			}
			_ = in.move(ctx, &some[i], inquiry.Move(i), inquiry.Answer(i)) // what stays open is asked about again
		}
	}
}

func (in *Inspector) suspects(after time.Duration) (list []open) {
	o := &in.c.o
	if o.Image().TopicByName(kafka.TransactionsTopic) == nil {
		return nil // there has never been a transaction
	}
	before, now := in.mu.seen, o.Clock.Now()
	seen := make(map[place]sighting, len(before))
	for _, p := range o.Broker.Partitions() {
		for _, t := range p.Transactions().Open() {
			at := place{p.ID(), t.First}
			s, known := before[at]
			if !known {
				s = sighting{since: now, vouched: now}
			}
			seen[at] = s
			if t.Doubt != "" || o.Clock.Since(s.since) >= after {
				list = append(list, open{t, p})
			}
		}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.mu.seen = seen
	return list
}

// inquire asks every coordinator of the cluster. The metadata is made current first: a coordinator that has been replaced
// does not know the newest transactions.
func (in *Inspector) inquire(ctx context.Context, action delivery.Action, questions []delivery.Question) (*delivery.Inquiry, error) {
	confirming, cancel := context.WithTimeout(ctx, confirmLimit)
	defer cancel()
	if err := in.c.host.AwaitCurrent(confirming); err != nil {
		return nil, err
	}
	var shards []meta.Partition
	if t := in.c.o.Image().TopicByName(kafka.TransactionsTopic); t != nil {
		shards = t.Partitions
	}
	var brokers []kafka.BrokerID
	for _, p := range shards {
		if p.Leader != kafka.NoBroker && !slices.Contains(brokers, p.Leader) {
			brokers = append(brokers, p.Leader)
		}
	}
	inquiry := delivery.NewInquiry(action, questions, len(shards))
	for _, response := range in.c.askAll(ctx, brokers, inquiry.Request()) {
		if response != nil {
			inquiry.Hear(response)
		}
	}
	return inquiry, nil
}

// move carries out what an inquiry has led to. The partition ignores all of it if the transaction has ended meanwhile.
func (in *Inspector) move(ctx context.Context, t *open, move delivery.Move, answer delivery.Answer) kafka.ErrorCode {
	if move == delivery.Leave {
		return kafka.ErrNone
	}
	why := doubtUnknown
	if answer.Finding != delivery.Unknown {
		why = doubtEnded
	}
	if t.Doubt == "" {
		t.partition.Transactions().Doubt(t.Producer, t.First, why)
	}
	if move == delivery.Doubt {
		return kafka.ErrNone // health shows it
	}
	code := in.c.leader.resolve(ctx, t, move == delivery.CommitHere)
	if code != kafka.ErrInvalidTxnState {
		in.c.o.Log.Warn("a transaction in doubt is ended in one partition", "topic", t.partition.Topic(),
			"partition", t.partition.ID().Partition, "first_offset", t.First, "producer_id", t.Producer, "producer_epoch", t.Epoch,
			"commit", move == delivery.CommitHere, "coordinator_knows", answer.Finding != delivery.Unknown, "result", code.Error())
	}
	return code
}

// Result is what became of an operator's wish. A refusal has a message.
type Result struct {
	Code            kafka.ErrorCode
	Message         string
	TransactionalID string // empty: no coordinator knows the transaction
}

// End commits or aborts a producer's transaction that has written to a partition. Any broker can have the coordinator do
// it; one that is in doubt in the partition needs the partition's leader.
func (in *Inspector) End(ctx context.Context, at kafka.TopicPartition, by txn.Producer, commit bool) Result {
	return in.end(ctx, at, by, commit, 0)
}

// EndInPartition is End on the operator's word that the partition has another transaction open than the coordinator's.
// The word does not count where the epoch or the number proves it wrong.
func (in *Inspector) EndInPartition(ctx context.Context, at kafka.TopicPartition, by txn.Producer, commit bool) Result {
	return in.end(ctx, at, by, commit, delivery.AnotherNumber)
}

// end takes number for that of the open transaction, unless the leader knows it.
func (in *Inspector) end(ctx context.Context, at kafka.TopicPartition, by txn.Producer, commit bool, number int64) Result {
	question, here, code := in.lookUp(at, by)
	question.Number = cmp.Or(question.Number, number)
	answer, move := in.order(ctx, question, commit)
	result := Result{Code: answer.Code, Message: answer.Message, TransactionalID: answer.TransactionalID}
	switch {
	case answer.Code != kafka.ErrNone:
	case here != nil && move != delivery.Leave && here.partition.Transactions().Held():
		result.Code = kafka.ErrInvalidTxnState
		result.Message = fmt.Sprintf("the transaction is not ended in %s-%d: %s", at.Topic, at.Partition, partition.HiddenMarker)
	case here != nil:
		if result.Code = in.move(ctx, here, move, answer); result.Code != kafka.ErrNone {
			result.Message = fmt.Sprintf("the marker in %s-%d is not committed (%v); look again whether the transaction is open",
				at.Topic, at.Partition, result.Code)
		}
	case answer.Finding != delivery.Unknown:
	case code != kafka.ErrNone:
		result.Code = code
		result.Message = fmt.Sprintf("no coordinator knows the transaction, and this broker does not lead %s-%d", at.Topic, at.Partition)
	default:
		result.Code = kafka.ErrInvalidTxnState
		result.Message = fmt.Sprintf("producer %d has no open transaction with epoch %d in %s-%d", by.ID, by.Epoch, at.Topic, at.Partition)
	}
	return result
}

// EndAtCoordinator is End for the coordinator's transaction only. The partition may have another one of the same epoch open.
func (in *Inspector) EndAtCoordinator(ctx context.Context, at kafka.TopicPartition, by txn.Producer, commit bool) Result {
	answer, _ := in.order(ctx, in.about(at, by), commit)
	if answer.Code == kafka.ErrNone && answer.Finding == delivery.Unknown {
		return Result{Code: kafka.ErrInvalidTxnState, Message: fmt.Sprintf(
			"no coordinator has an unfinished transaction of producer %d with epoch %d in %s-%d", by.ID, by.Epoch, at.Topic, at.Partition)}
	}
	return Result{Code: answer.Code, Message: answer.Message, TransactionalID: answer.TransactionalID}
}

// order takes an operator's wish to the coordinators.
func (in *Inspector) order(ctx context.Context, q delivery.Question, commit bool) (delivery.Answer, delivery.Move) {
	action := delivery.Abort
	if commit {
		action = delivery.Commit
	}
	now := in.c.o.Clock
	for began := now.Now(); ; {
		inquiry, err := in.inquire(ctx, action, []delivery.Question{q})
		if err != nil {
			why := fmt.Sprintf("the controller has not answered (%v); try again", err)
			return delivery.Answer{Code: kafka.ErrCoordinatorNotAvailable, Message: why}, delivery.Leave
		}
		answer := inquiry.Answer(0)
		if !answer.Code.Retriable() || now.Since(began) >= orderFor || !clock.Wait(ctx, now, orderPause, nil) {
			return answer, inquiry.Move(0)
		}
	}
}

// about is a question with nothing that the partition knows.
func (in *Inspector) about(at kafka.TopicPartition, by txn.Producer) (q delivery.Question) {
	q.Producer, q.Partition.Partition = by, at.Partition
	if t := in.c.o.Image().TopicByName(at.Topic); t != nil {
		q.Partition.TopicID = t.ID
	}
	return q
}

// lookUp finds a producer's open transaction in a partition. The code says why the partition is not led here.
func (in *Inspector) lookUp(at kafka.TopicPartition, by txn.Producer) (q delivery.Question, here *open, code kafka.ErrorCode) {
	q = in.about(at, by)
	p, code := in.c.o.Broker.ByName(at.Topic, at.Partition)
	if code != kafka.ErrNone {
		return q, nil, code
	}
	if !p.Offsets().Leading {
		return q, nil, kafka.ErrNotLeaderOrFollower
	}
	for _, t := range p.Transactions().Open() {
		if t.Producer == by.ID && t.Epoch == by.Epoch {
			here = &open{t, p}
			return here.question(), here, kafka.ErrNone
		}
	}
	return q, nil, kafka.ErrNone
}
