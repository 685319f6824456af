package txns

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// Transaction is the latest transaction of a transactional id, or an older one that is still open in a partition.
type Transaction struct {
	ID       string `json:"transactional_id"` // ID is empty if no broker knows the transactional id.
	State    string `json:"state"`
	Producer int64  `json:"producer_id"`
	Epoch    int16  `json:"producer_epoch"`
	Version  int8   `json:"version,omitempty"` // Version is the transaction version (KIP-890), or 0 if it is unknown.
	// Coordinator is the coordinator's broker id, or -1 if no coordinator has reported the transaction.
	Coordinator int32 `json:"coordinator"`
	// Began is a Unix time in milliseconds, or -1 if the id has had no transaction.
	Began     int64 `json:"began_ms"`
	AgeMs     int64 `json:"age_ms"`     // AgeMs is -1 if the transaction is finished.
	TimeoutMs int32 `json:"timeout_ms"` // TimeoutMs is -1 if the timeout is unknown.
	// Stuck is true if the transaction's markers are late, or if it has outlived every timeout.
	Stuck bool `json:"stuck"`
	// Damaged is a partition in which corrupt records may hide the transaction's marker, or nil. Repairing those
	// records could overrule an operator's decision.
	Damaged *Partition `json:"-"`
	// Doubt is the reason why the transaction is in doubt.
	Doubt string `json:"doubt,omitempty"`
	// Decision is "commit" or "abort" if the transaction is in doubt and a coordinator has stored a decision for
	// it, or for a transaction that cannot be distinguished from it.
	Decision string `json:"stored_decision,omitempty"`
	// Weak is true if the transaction has written to a topic with durability=page-cache, so that a power failure
	// may lose part of it.
	Weak bool `json:"weak"`
	// Partitions are the transaction's partitions whose marker is not known to be written. If the transaction is in
	// doubt, some of them may already have the marker; see FindMarkers.
	Partitions []*Partition `json:"partitions"`

	byPartition map[topicPartition]*Partition
	number      int64 // number is the coordinator's sequence number for the transaction, or 0 if it is unknown.
	// partitionCount is the number of partitions in the coordinator's report, or 0 if it is unknown.
	partitionCount int
	// Behind is true if the coordinator has a different transaction of the same producer epoch in doubt, which must
	// be resolved first.
	Behind bool `json:"Behind"`
}

// Partition is a partition that belongs to a transaction.
type Partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Leader    int32  `json:"leader"` // Leader is the leader's broker id, or -1 if it is unknown.
	// First is the transaction's first offset in the partition. It is -1 if nothing was written there, or if the
	// leader did not report it.
	First int64 `json:"first_offset"`
	// Marker is the reason why the transaction's marker has not been written to this partition yet.
	Marker string `json:"marker,omitempty"`
	Doubt  string `json:"doubt,omitempty"`
	Weak   bool   `json:"weak"`
	// Truncated is true if the partition has lost records since it was added to the transaction, so that the
	// transaction cannot commit.
	Truncated bool `json:"cut,omitempty"`
	// Ambiguous is true if the transaction is in doubt, and the open records in this partition may belong to
	// another transaction of the same producer epoch.
	Ambiguous bool `json:"ambiguous,omitempty"`
	// Ended is the result of the search for the transaction's marker, or nil if FindMarkers has not searched this
	// partition.
	Ended *MarkerSearch `json:"ended,omitempty"`

	Joined bool `json:"Joined"` // Joined is true if the coordinator lists the partition as part of the transaction.
}

type topicPartition struct {
	topic     string
	partition int32
}

// producer identifies a transaction in a log by producer id and epoch. In transaction version 1, consecutive
// transactions have the same id and epoch.
type producer struct {
	id    int64
	epoch int16
}

// Name returns the transaction's display name: its transactional id, or "(producer N)" if that id is unknown.
func (t *Transaction) Name() string {
	if t.ID == "" {
		return fmt.Sprintf("(producer %d)", t.Producer)
	}
	return display.Clean(t.ID)
}

// IsInDoubt reports whether the transaction's outcome may have been lost, so that only an operator can end it.
func (t *Transaction) IsInDoubt() bool { return t.State == stateInDoubt }

// IsFinished reports whether the transactional id has no unfinished transaction.
func (t *Transaction) IsFinished() bool { return t.AgeMs < 0 }

// HasJoined reports whether the transaction includes a partition of any of the topics.
func (t *Transaction) HasJoined(topics ...string) bool {
	return slices.ContainsFunc(t.Partitions, func(p *Partition) bool { return slices.Contains(topics, p.Topic) })
}

// partitionFor returns the transaction's entry for a partition, and adds the entry if it is missing.
func (t *Transaction) partitionFor(topic string, partition int32) *Partition {
	at := topicPartition{topic, partition}
	if t.byPartition[at] == nil {
		t.byPartition[at] = &Partition{Topic: topic, Partition: partition, Leader: -1, First: -1}
		t.Partitions = append(t.Partitions, t.byPartition[at])
	}
	return t.byPartition[at]
}

// Blocking returns the transaction whose first offset in a partition equals the last stable offset `stable`, or nil
// if none is known. If no broker reports first offsets, as with Apache Kafka, it returns the oldest transaction
// that includes the partition.
func (f *Findings) Blocking(topic string, partition int32, stable int64) (holder *Transaction) {
	for _, t := range f.List {
		switch p := t.byPartition[topicPartition{topic, partition}]; {
		case p == nil:
		case p.First == stable:
			return t
		case holder == nil && !f.IsHoldfast:
			holder = t
		}
	}
	return holder
}

// justEndedAge applies to a transaction that a leader reports as open but no coordinator lists. Below this age, the
// transaction is assumed to have ended between the two requests.
const justEndedAge = 10 * time.Second

// Merge combines the coordinators' descriptions and the brokers' reports into one list of transactions, oldest
// first.
func Merge(described []kadm.DescribedTransaction, reports []report.TransactionStatus, now time.Time) (list []*Transaction) {
	coordinated, strays := map[producer]*Transaction{}, map[producer]*Transaction{}
	for i := range described {
		t := ofCoordinator(&described[i], now)
		if list = append(list, t); !t.IsFinished() {
			coordinated[producer{t.Producer, t.Epoch}] = t
		}
	}
	for _, r := range reports {
		for i := range r.Unfinished {
			x := &r.Unfinished[i]
			if t := coordinated[producer{int64(x.Producer), int16(x.Epoch)}]; t != nil {
				t.applyCoordinatorReport(x)
			}
		}
	}
	for _, r := range reports {
		for i := range r.Open {
			o := &r.Open[i]
			by := producer{int64(o.Producer), int16(o.Epoch)}
			t := coordinated[by]
			if t == nil && o.Doubt == "" && o.AgeMs < justEndedAge.Milliseconds() {
				continue
			}
			if t == nil || !t.includes(o) {
				if strays[by] == nil {
					strays[by] = &Transaction{State: stateUnknown, Producer: by.id, Epoch: by.epoch, Coordinator: -1, TimeoutMs: -1,
						byPartition: map[topicPartition]*Partition{}, Behind: t != nil && t.IsInDoubt()}
					list = append(list, strays[by])
				}
				t = strays[by]
			}
			t.applyLeaderReport(o, int32(r.Broker), now)
			t.Stuck = t.Stuck || r.IsOverdue(o)
			if slices.Contains(r.Held, kafka.TopicPartition{Topic: o.Topic, Partition: o.Partition}) {
				t.Damaged = t.partitionFor(o.Topic, int32(o.Partition))
			}
		}
	}
	noteDecisions(list, described)
	for _, t := range list {
		slices.SortFunc(t.Partitions, func(p, q *Partition) int {
			return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
		})
	}
	slices.SortFunc(list, func(x, y *Transaction) int {
		return cmp.Or(cmp.Compare(y.AgeMs, x.AgeMs), cmp.Compare(x.ID, y.ID), cmp.Compare(x.Producer, y.Producer))
	})
	return list
}

// decisions maps each coordinator state that implies an outcome to "commit" or "abort".
var decisions = map[string]string{
	statePrepareCommit: "commit", "CompleteCommit": "commit", statePrepareAbort: "abort", "CompleteAbort": "abort",
}

// noteDecisions sets Decision in each transaction in doubt to the stored decision of the same producer id and
// epoch, if that decision may apply to it.
func noteDecisions(list []*Transaction, described []kadm.DescribedTransaction) {
	stored := map[producer]string{}
	for _, d := range described {
		stored[producer{d.ProducerID, d.ProducerEpoch}] = decisions[d.State]
	}
	for _, t := range list {
		if t.IsInDoubt() && (t.Coordinator >= 0 || slices.ContainsFunc(t.Partitions, func(p *Partition) bool { return p.Ambiguous })) {
			t.Decision = stored[producer{t.Producer, t.Epoch}]
		}
	}
}

func ofCoordinator(d *kadm.DescribedTransaction, now time.Time) *Transaction {
	t := &Transaction{ID: d.TxnID, State: d.State, Producer: d.ProducerID, Epoch: d.ProducerEpoch, Coordinator: d.Coordinator,
		Began: d.StartTimestamp, AgeMs: -1, TimeoutMs: d.TimeoutMillis, Partitions: []*Partition{},
		byPartition: map[topicPartition]*Partition{}}
	if slices.Contains(Unfinished, d.State) {
		t.AgeMs = max(0, now.UnixMilli()-d.StartTimestamp)
	}
	d.Topics.Each(func(topic string, partition int32) { t.partitionFor(topic, partition).Joined = true })
	return t
}

// applyCoordinatorReport adds the details that the transaction's coordinator has reported through the admin
// endpoint.
func (t *Transaction) applyCoordinatorReport(x *healthcheck.Transaction) {
	t.Version, t.number, t.Stuck = x.Version, x.Number, x.IsStuck()
	t.partitionCount = x.PartitionCount
	if x.InDoubt {
		t.State, t.Doubt = stateInDoubt, "its coordinator has lost records, and a decision may be among them"
		if decisions[x.State] != "" {
			t.Doubt = "its coordinator has lost records, and a later transaction of its producer may be among them"
		}
	}
	for _, truncated := range x.Truncated {
		if p := t.byPartition[topicPartition{truncated.Topic, int32(truncated.Partition)}]; p != nil {
			p.Truncated = true
		}
	}
	for _, m := range x.Outstanding {
		if p := t.byPartition[topicPartition{m.Topic, int32(m.Partition)}]; p != nil {
			p.Marker = m.Why
		}
	}
}

// includes reports whether the transaction o, which a leader has open with the same producer id and epoch, is
// treated as part of the coordinator's transaction t.
func (t *Transaction) includes(o *healthcheck.OpenTransaction) bool {
	switch p := t.byPartition[topicPartition{o.Topic, int32(o.Partition)}]; {
	case !t.IsInDoubt():
		return o.Doubt == "" // If only the leader is in doubt, the coordinator may already be at a later transaction.
	case t.Version >= 2:
		return true
	case o.Number != 0:
		return o.Number == t.number
	default:
		return p != nil && p.Joined
	}
}

// applyLeaderReport adds the details that the leader of one of the transaction's partitions has reported.
func (t *Transaction) applyLeaderReport(o *healthcheck.OpenTransaction, leader int32, now time.Time) {
	p := t.partitionFor(o.Topic, int32(o.Partition))
	p.Leader, p.First, p.Doubt, p.Weak = leader, int64(o.First), o.Doubt, o.Weak
	t.ID, t.Weak = cmp.Or(t.ID, o.ID), t.Weak || o.Weak
	if o.Doubt != "" {
		t.State, t.Doubt = stateInDoubt, cmp.Or(t.Doubt, o.Doubt)
	}
	p.Ambiguous = t.IsInDoubt() && t.Version < 2 && o.Number == 0
	if t.Coordinator < 0 {
		t.Version = max(t.Version, o.Version)
		t.AgeMs = max(t.AgeMs, o.AgeMs)
		t.Began = now.UnixMilli() - t.AgeMs
	}
}
