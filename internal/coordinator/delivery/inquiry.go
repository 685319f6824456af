package delivery

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Inquiry gathers what the coordinators of all brokers say to some questions.
type Inquiry struct {
	action    Action
	questions []Question
	answers   []Answer
	heard     []bool // for each partition of __transaction_state
}

// NewInquiry begins one in a cluster that has so many coordinator partitions.
func NewInquiry(action Action, questions []Question, shards int) *Inquiry {
	return &Inquiry{action: action, questions: questions, answers: make([]Answer, len(questions)), heard: make([]bool, shards)}
}

// Request is for each broker that leads a coordinator partition.
func (in *Inquiry) Request() *wire.FindTransactionsRequest {
	out := &wire.FindTransactionsRequest{Action: int8(in.action)}
	for _, q := range in.questions {
		out.Transactions = append(out.Transactions, wire.FindTransactionsRequestTransaction{
			TopicID: q.Partition.TopicID, Partition: int32(q.Partition.Partition),
			ProducerID: int64(q.Producer.ID), ProducerEpoch: int16(q.Producer.Epoch), Number: q.Number, InDoubt: q.InDoubt})
	}
	return out
}

// QuestionOf reads a question of such a request.
func QuestionOf(t *wire.FindTransactionsRequestTransaction) Question {
	q := Question{Number: t.Number, InDoubt: t.InDoubt}
	q.Partition = kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(t.Partition)}
	q.Producer.ID, q.Producer.Epoch = kafka.ProducerID(t.ProducerID), kafka.ProducerEpoch(t.ProducerEpoch)
	return q
}

// Wire is the answer as a response has it.
func (a Answer) Wire() wire.FindTransactionsResponseResult {
	return wire.FindTransactionsResponseResult{Finding: int8(a.Finding), TransactionalID: a.TransactionalID,
		ErrorCode: int16(a.Code), Message: a.Message}
}

// Hear takes the response of one broker.
func (in *Inquiry) Hear(r *wire.FindTransactionsResponse) {
	if r.ErrorCode != 0 || len(r.Results) != len(in.questions) {
		return
	}
	for _, shard := range r.Asked {
		if shard >= 0 && int(shard) < len(in.heard) {
			in.heard[shard] = true
		}
	}
	for i, x := range r.Results {
		if Finding(x.Finding) != Unknown {
			in.answers[i] = Answer{Finding: Finding(x.Finding), TransactionalID: x.TransactionalID,
				Code: kafka.ErrorCode(x.ErrorCode), Message: x.Message}
		}
	}
}

// Answer is what the coordinators say to question i. One that has not answered may know the transaction, so Unknown
// comes with an error then.
func (in *Inquiry) Answer(i int) Answer {
	for shard, heard := range in.heard {
		if !heard && in.answers[i].Finding == Unknown {
			return Answer{Code: kafka.ErrCoordinatorNotAvailable, Message: fmt.Sprintf(
				"the coordinator of %s-%d has not answered, and may know the transaction; try again", kafka.TransactionsTopic, shard)}
		}
	}
	return in.answers[i]
}

// Move is what a leader does with a transaction that is open in its partition.
type Move int8

// The moves.
const (
	Leave Move = iota
	Doubt
	CommitHere
	AbortHere
)

// Move is what follows for question i.
func (in *Inquiry) Move(i int) Move {
	answer := in.Answer(i)
	open := answer.Finding == Unknown || in.questions[i].InDoubt // to an operator's decision
	switch {
	case answer.Code != kafka.ErrNone:
		return Leave
	case answer.Finding == Committed, in.action == Commit && open:
		return CommitHere
	case answer.Finding == Aborted, in.action == Abort && open:
		return AbortHere
	case answer.Finding == Unknown:
		return Doubt
	}
	return Leave
}
