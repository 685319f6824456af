package producer_test

import (
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/producer"
)

// decide asks Decide about a batch on a healthy leader, on which every stored batch with the same numbers has the same records.
func decide(table *producer.Table, h record.Header) (producer.Original, error) {
	p, b := producer.Partition{IsLeader: true, Table: table}, producer.Batch{Header: h}
	d := producer.Decide(&p, &b)
	if d.Action == producer.CompareWithLog {
		b.Comparison = producer.Comparison{Base: d.Original.Base, Match: producer.Equal}
		d = producer.Decide(&p, &b)
	}
	if d.Action == producer.Refuse {
		return producer.Original{}, d.Code
	}
	o := d.Original
	return producer.Original{Exists: o.Exists, Base: o.Base, Last: o.Last, AppendTime: o.AppendTime}, nil
}

// A batch that fails several guards must get the error of the first. A retry must skip the guards behind the comparison.
func TestDecide_TheOrderOfTheGuards(t *testing.T) {
	type facts struct {
		p producer.Partition
		b producer.Batch
	}
	guards := []struct {
		name       string
		fail       func(*facts)
		code       kafka.ErrorCode
		retrySkips bool
	}{
		{"behind an uncompared retry", func(f *facts) { f.b.Earlier.Refused = kafka.ErrKafkaStorageError },
			kafka.ErrKafkaStorageError, false},
		{"invalid", func(f *facts) { f.b.Invalid = &record.Rejection{Code: kafka.ErrCorruptMessage} }, kafka.ErrCorruptMessage, false},
		{"mirror", func(f *facts) { f.p.IsMirror = true }, kafka.ErrPolicyViolation, false},
		{"deleted", func(f *facts) { f.p.IsDeleted = true }, kafka.ErrNotLeaderOrFollower, false},
		{"failed", func(f *facts) { f.p.Failure = errors.New("I/O error") }, kafka.ErrKafkaStorageError, false},
		{"behind the store", func(f *facts) { f.p.IsBehindStore = true }, kafka.ErrNotLeaderOrFollower, false},
		{"below min ISR", func(f *facts) { f.p.IsBelowMinISR = true }, kafka.ErrNotEnoughReplicas, false},
		{"disk full", func(f *facts) { f.p.IsDiskFull = true }, kafka.ErrNotEnoughReplicas, false},
		{"closed", func(f *facts) { f.p.IsClosed = true }, kafka.ErrPolicyViolation, true},
		{"corruption hides batches", func(f *facts) { f.p.AwaitsRepair = true }, kafka.ErrKafkaStorageError, true},
		{"another user", func(f *facts) { f.b.Owner = producer.OwnerOf("User:bob") }, kafka.ErrUnknownProducerID, true},
		{"behind an unanswered batch", func(f *facts) { f.b.Earlier.Unanswered = producer.SomeUnanswered },
			kafka.ErrNotLeaderOrFollower, true},
		{"only out of order", func(*facts) {}, kafka.ErrOutOfOrderSequenceNumber, true},
	}
	table := producer.New()
	stored := add(table, data(1, 0, 0, 1), 0)
	table.Own(stored, producer.OwnerOf("User:alice"))
	for i, guard := range guards {
		f := facts{producer.Partition{IsLeader: true, Table: table}, producer.Batch{Header: data(1, 0, 5, 1), WaitsForISR: true}}
		f.b.SchemaIDs.IsUnchecked = true // No refused batch and no retry waits for the schema registry.
		for _, later := range guards[i:] {
			later.fail(&f)
		}
		if d := producer.Decide(&f.p, &f.b); d.Action != producer.Refuse || d.Code != guard.code {
			t.Errorf("%s: %+v, want %v", guard.name, d, guard.code)
		}
		f.b.Header, f.b.Comparison.Match = stored, producer.Equal
		if d := producer.Decide(&f.p, &f.b); (d.Action == producer.AcknowledgeRetry) != guard.retrySkips {
			t.Errorf("%s: a retry gets %+v", guard.name, d)
		}
	}
}

// A comparison from before a change of the leader epoch may be about a batch that was truncated since.
func TestDecide_AComparisonLastsForOneLeaderEpoch(t *testing.T) {
	table := producer.New()
	b := producer.Batch{Header: add(table, data(1, 0, 0, 1), 0), Comparison: producer.Comparison{Epoch: 1, Match: producer.Equal}}
	if d := producer.Decide(&producer.Partition{IsLeader: true, Epoch: 3, Table: table}, &b); d.Action != producer.CompareWithLog {
		t.Errorf("%+v", d)
	}
}
