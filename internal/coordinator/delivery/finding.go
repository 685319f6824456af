package delivery

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
)

// Action is what a leader wants of the coordinators. The numbers are on the wire.
type Action int8

// The actions. Abort and Commit are an operator's.
const (
	Ask Action = iota
	Abort
	Commit
)

// CoordinatorOnly, as the coordinator epoch of an operator's WriteTxnMarkers, means the transaction that the coordinator has,
// whichever one of the same producer epoch is open in the partition that the request names.
const CoordinatorOnly = -2

// PartitionOnly, in the same place, is the operator's word that the partition has another transaction open than the coordinator's.
const PartitionOnly = -3

// AnotherNumber stands for that word in a Question. No transaction has it.
const AnotherNumber = -1

// Question is a transaction as one partition knows it.
type Question struct {
	Partition kafka.TopicIDPartition
	Producer  txn.Producer
	Number    int64 // 0: the leader has not verified it in this leader epoch
	InDoubt   bool  // in the partition
}

// Finding is what coordinators say of it. The numbers are on the wire.
type Finding int8

// The findings.
const (
	Unknown   Finding = iota // they have no such transaction, or cannot tell it from another
	Pending                  // its coordinator will send a marker
	Doubted                  // it is in doubt at its coordinator
	Committed                // and no other transaction can be meant
	Aborted                  // the same
)

// Answer is a finding, or the refusal of an action.
type Answer struct {
	Finding         Finding
	TransactionalID string
	Code            kafka.ErrorCode
	Message         string
}

// Step is what a coordinator does before it answers.
type Step int8

// The steps.
const (
	NoStep      Step = iota
	AbortStep        // txn.Machine.Abort
	ResolveStep      // txn.Machine.Resolve, as the action says
)

// Judge answers a question by what one machine has found under the question's producer.
func Judge(action Action, q Question, f txn.Finding) (Answer, Step) {
	// Version 1 has many transactions in one epoch: the partition may still be in an earlier one, whose marker it has lost.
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
	if same && f.Decision != txn.Unknown && (f.Outcome == txn.Unknown || f.Outcome == txn.InDoubt && action == Ask) {
		return answer.decided(f, false), NoStep
	}
	if f.Outcome == txn.Unknown || !same && (q.Number != 0 || !listed) {
		return Answer{}, NoStep
	}
	switch {
	case f.Outcome == txn.InDoubt && action == Ask:
		answer.Finding = Doubted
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

// contradiction says why an action goes against the stored decision; it is empty if it does not.
func contradiction(action Action, f txn.Finding) string {
	switch {
	case f.Decision == txn.Committed && action == Abort:
		return "cannot be aborted, because its commit is decided" + outstanding(f.Partitions)
	case f.Decision == txn.Aborted && action == Commit:
		return "cannot be committed, because its abort is decided" + outstanding(f.Partitions)
	}
	return ""
}

// decided answers for a transaction whose result stands. coming says that the partition will get its marker.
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

// outstanding names the first few partitions that wait for their markers.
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
