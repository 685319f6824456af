package txns

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// Transaction is the newest one of an id, or an older one that a partition still has open.
type Transaction struct {
	ID          string `json:"transactional_id"` // empty: nobody knows it
	State       string `json:"state"`
	Producer    int64  `json:"producer_id"`
	Epoch       int16  `json:"producer_epoch"`
	Version     int8   `json:"version,omitempty"` // of the protocol; 0: unknown
	Coordinator int32  `json:"coordinator"`       // -1: none has named it
	Began       int64  `json:"began_ms"`          // since 1970; -1: it has had none
	AgeMs       int64  `json:"age_ms"`            // -1: it is finished
	TimeoutMs   int32  `json:"timeout_ms"`        // -1: unknown
	// Stuck says that its markers are late, or that it has outlived every timeout.
	Stuck bool `json:"stuck"`
	// Damaged is a partition where corrupt records may hide its marker. Their repair would overrule an operator.
	Damaged *Partition `json:"-"`
	// Doubt says why it is in doubt.
	Doubt string `json:"doubt,omitempty"`
	// Decision is what its coordinator has stored for one in doubt, or for one that cannot be told from it: commit or abort.
	Decision string `json:"stored_decision,omitempty"`
	// Weak says that a power cut may take a part of it.
	Weak bool `json:"weak"`
	// Partitions are those that have no marker yet.
	Partitions []*Partition `json:"partitions"`

	places map[place]*Partition
	number int64 // its coordinator's; 0: unknown
	// Behind says that its coordinator is in doubt about another transaction of the same producer epoch.
	Behind bool `json:"Behind"`
}

// Partition is one that a transaction has joined.
type Partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Leader    int32  `json:"leader"`       // -1: unknown
	First     int64  `json:"first_offset"` // -1: it has written nothing there, or the leader has not told
	// Marker says why the marker is outstanding.
	Marker string `json:"marker,omitempty"`
	Doubt  string `json:"doubt,omitempty"`
	Weak   bool   `json:"weak"`
	// Cut says that it has lost records since it joined, so that the transaction cannot commit.
	Cut bool `json:"cut,omitempty"`
	// Ambiguous says that the transaction is in doubt, and that what is open here may be another one of its producer epoch.
	Ambiguous bool `json:"ambiguous,omitempty"`
	// Ended is nil unless FindMarkers has looked there.
	Ended *Ended `json:"ended,omitempty"`

	Joined bool `json:"Joined"` // its coordinator lists it
}

type place struct {
	topic     string
	partition int32
}

// producer names a transaction in a log. Version 1 has one after another under the same name.
type producer struct {
	id    int64
	epoch int16
}

// Name is what people call it.
func (t *Transaction) Name() string {
	if t.ID == "" {
		return fmt.Sprintf("(producer %d)", t.Producer)
	}
	return display.Clean(t.ID)
}

// IsInDoubt reports whether only an operator can end it.
func (t *Transaction) IsInDoubt() bool { return t.State == stateInDoubt }

// IsFinished reports whether its id is idle.
func (t *Transaction) IsFinished() bool { return t.AgeMs < 0 }

// HasJoined reports whether one of its partitions belongs to one of the topics.
func (t *Transaction) HasJoined(topics ...string) bool {
	return slices.ContainsFunc(t.Partitions, func(p *Partition) bool { return slices.Contains(topics, p.Topic) })
}

// in returns its partition of that name, which is added if need be.
func (t *Transaction) in(topic string, partition int32) *Partition {
	at := place{topic, partition}
	if t.places[at] == nil {
		t.places[at] = &Partition{Topic: topic, Partition: partition, Leader: -1, First: -1}
		t.Partitions = append(t.Partitions, t.places[at])
	}
	return t.places[at]
}

// Holder is the transaction at whose first offset the readers of a partition wait; nil: none is known. Where
// leaders do not tell the offsets, it is the oldest one that has joined the partition.
func (f *Findings) Holder(topic string, partition int32, stable int64) (holder *Transaction) {
	for _, t := range f.List {
		switch p := t.places[place{topic, partition}]; {
		case p == nil:
		case p.First == stable:
			return t
		case holder == nil && !f.Ours:
			holder = t
		}
	}
	return holder
}

// justEnded is up to which age a transaction that a leader has named, and then no coordinator, is taken to have ended between the two.
const justEnded = 10 * time.Second

// Merge puts together what coordinators and leaders have said.
func Merge(described []kadm.DescribedTransaction, reports []admin.TransactionStatus, now time.Time) (list []*Transaction) {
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
				t.learn(x)
			}
		}
	}
	for _, r := range reports {
		for i := range r.Open {
			o := &r.Open[i]
			by := producer{int64(o.Producer), int16(o.Epoch)}
			t := coordinated[by]
			if t == nil && o.Doubt == "" && o.AgeMs < justEnded.Milliseconds() {
				continue
			}
			if t == nil || !t.includes(o) {
				if strays[by] == nil {
					strays[by] = &Transaction{State: stateUnknown, Producer: by.id, Epoch: by.epoch, Coordinator: -1, TimeoutMs: -1,
						places: map[place]*Partition{}, Behind: t != nil && t.IsInDoubt()}
					list = append(list, strays[by])
				}
				t = strays[by]
			}
			t.learnOfLeader(o, int32(r.Broker), now)
			t.Stuck = t.Stuck || r.IsOverdue(o)
			if slices.Contains(r.Held, kafka.TopicPartition{Topic: o.Topic, Partition: o.Partition}) {
				t.Damaged = t.in(o.Topic, int32(o.Partition))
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

// decisions are the results that a coordinator's states stand for.
var decisions = map[string]string{
	statePrepareCommit: "commit", "CompleteCommit": "commit", statePrepareAbort: "abort", "CompleteAbort": "abort",
}

// noteDecisions gives the transactions in doubt the decisions that may be theirs.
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
		Began: d.StartTimestamp, AgeMs: -1, TimeoutMs: d.TimeoutMillis, Partitions: []*Partition{}, places: map[place]*Partition{}}
	if slices.Contains(Unfinished, d.State) {
		t.AgeMs = max(0, now.UnixMilli()-d.StartTimestamp)
	}
	d.Topics.Each(func(topic string, partition int32) { t.in(topic, partition).Joined = true })
	return t
}

// learn adds what its coordinator has reported.
func (t *Transaction) learn(x *verdict.Transaction) {
	t.Version, t.number, t.Stuck = x.Version, x.Number, x.IsStuck()
	if x.InDoubt {
		t.State, t.Doubt = stateInDoubt, "its coordinator has lost records, and a decision may be among them"
		if decisions[x.State] != "" {
			t.Doubt = "its coordinator has lost records, and a later transaction of its producer may be among them"
		}
	}
	for _, cut := range x.Cut {
		if p := t.places[place{cut.Topic, int32(cut.Partition)}]; p != nil {
			p.Cut = true
		}
	}
	for _, m := range x.Outstanding {
		if p := t.places[place{m.Topic, int32(m.Partition)}]; p != nil {
			p.Marker = m.Why
		}
	}
}

// includes reports whether what a leader has open under the same producer epoch is taken for a part of the coordinator's transaction.
func (t *Transaction) includes(o *verdict.OpenTransaction) bool {
	switch p := t.places[place{o.Topic, int32(o.Partition)}]; {
	case !t.IsInDoubt():
		return o.Doubt == "" // otherwise the coordinator may be at a later one
	case t.Version >= 2:
		return true
	case o.Number != 0:
		return o.Number == t.number
	default:
		return p != nil && p.Joined
	}
}

// learnOfLeader adds what the leader of one of its partitions has reported.
func (t *Transaction) learnOfLeader(o *verdict.OpenTransaction, leader int32, now time.Time) {
	p := t.in(o.Topic, int32(o.Partition))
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
