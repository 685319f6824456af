package txnmarker

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
)

// Action is what a partition leader asks the transaction coordinators to do with an open transaction. The numeric
// values are part of the wire format.
type Action int8

// These are the actions. Query only asks for the transaction's state, while Abort and Commit come from an operator.
const (
	Query Action = iota
	Abort
	Commit
)

// CoordinatorOnly is a special coordinator epoch in an operator's WriteTxnMarkers request. It selects the
// transaction that the coordinator knows, even if a different transaction with the same producer epoch is open in
// the named partition.
const CoordinatorOnly = -2

// PartitionOnly is a special coordinator epoch in an operator's WriteTxnMarkers request. With it, the operator
// asserts that the transaction open in the partition is not the one that the coordinator knows.
const PartitionOnly = -3

// AnotherNumber is the value of Question.Number that carries an operator's PartitionOnly assertion. No real
// transaction has this number.
const AnotherNumber = -1

// Question describes a transaction that is open in one partition, and about which the leader asks the coordinators.
type Question struct {
	Partition kafka.TopicIDPartition
	Producer  txn.Producer
	// Number is the transaction number, or 0 if the leader has not verified the transaction in this leader epoch.
	Number  int64
	InDoubt bool // true if the partition has marked the transaction as in doubt
}

// Finding is a coordinator's reply about a transaction that is open in a partition. The numeric values are part of
// the wire format.
type Finding int8

// These are the findings that a coordinator can report.
const (
	// Unknown means that the coordinator has no such transaction, or cannot distinguish it from another one.
	Unknown   Finding = iota
	Pending           // the transaction's coordinator will send a marker
	InDoubt           // the transaction is in doubt at its coordinator
	Committed         // exactly this transaction is known to have committed
	Aborted           // exactly this transaction is known to have aborted
)

// Answer is a coordinator's reply to a Question: a Finding, or an error if the requested action was rejected.
type Answer struct {
	Finding         Finding
	TransactionalID string
	Code            kafka.ErrorCode
	Message         string
}

// Step is the operation that a coordinator must perform on a transaction before it replies to a Question.
type Step int8

// These are the steps that Evaluate can return.
const (
	NoStep      Step = iota
	AbortStep        // call txn.Machine.Abort
	ResolveStep      // call txn.Machine.Resolve, to commit or abort as the Action says
)

// Evaluate returns a coordinator's reply to the question q, and the step that the coordinator must perform first. f
// is what the coordinator's state machine found for the question's producer id and epoch.
func Evaluate(action Action, q Question, f txn.Finding) (Answer, Step) {
	// In transaction version 1, many transactions share one producer epoch. A partition that has lost a marker may
	// therefore be asking about an earlier transaction than the coordinator's.
	same := f.Sole || q.Number == f.Transaction.Number
	listed := slices.ContainsFunc(f.Partitions, func(p txn.Partition) bool {
		return p.ID == q.Partition.TopicID && p.Index == q.Partition.Partition
	})
	answer := Answer{Finding: Pending, TransactionalID: f.TransactionalID}
	if q.Number == AnotherNumber && (same || !q.InDoubt && f.Outcome != txn.InDoubt && f.Outcome != txn.Unknown) {
		return answer.refused("is the one that is open in this partition, and cannot be ended there alone"), NoStep
	}
	if why := contradiction(action, f); why != "" && (same || q.Number == 0) {
		return answer.refused(why), NoStep
	}
	if same && f.Decision != txn.Unknown && (f.Outcome == txn.Unknown || f.Outcome == txn.InDoubt && action == Query) {
		return answer.decided(f, false), NoStep
	}
	if f.Outcome == txn.Unknown || !same && (q.Number != 0 || !listed) {
		return Answer{}, NoStep
	}
	switch {
	case f.Outcome == txn.InDoubt && action == Query:
		answer.Finding = InDoubt
	case f.Outcome == txn.InDoubt:
		return answer, ResolveStep
	case f.Outcome == txn.Open && action == Commit:
		return answer.refused("is not in doubt: only its producer can commit it"), NoStep
	case f.Outcome == txn.Open && action == Abort:
		return answer, AbortStep
	case q.InDoubt && !same:
		return Answer{}, NoStep
	case f.Outcome == txn.Open:
	default:
		return answer.decided(f, listed && !q.InDoubt), NoStep
	}
	return answer, NoStep
}

// contradiction returns the reason why the action conflicts with the transaction's stored decision, or "" if there
// is no conflict.
func contradiction(action Action, f txn.Finding) string {
	switch {
	case f.Decision == txn.Committed && action == Abort:
		return "cannot be aborted, because its commit is decided" + outstanding(f.Partitions)
	case f.Decision == txn.Aborted && action == Commit:
		return "cannot be committed, because its abort is decided" + outstanding(f.Partitions)
	}
	return ""
}

// decided returns the answer for a transaction whose result is final. If `coming` is true, the coordinator will
// still send the marker to the partition, and the finding stays Pending.
func (a Answer) decided(f txn.Finding, coming bool) Answer {
	switch {
	case coming:
	case f.Decision == txn.Committed:
		a.Finding = Committed
	default:
		a.Finding = Aborted
	}
	return a
}

func (a Answer) refused(why string) Answer {
	a.Code, a.Message = kafka.ErrInvalidTxnState, fmt.Sprintf("the transaction of %.200q %s", a.TransactionalID, why)
	return a
}

// outstanding formats up to five partitions that are still waiting for their markers, for an error message.
func outstanding(partitions []txn.Partition) string {
	const most = 5
	if len(partitions) == 0 {
		return ""
	}
	var names []string
	for _, p := range partitions[:min(len(partitions), most)] {
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Index))
	}
	if len(partitions) > most {
		names = append(names, fmt.Sprintf("and %d more", len(partitions)-most))
	}
	return "; markers are outstanding for " + strings.Join(names, ", ")
}
