package txns

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// The states of a transaction. All but the last two have Kafka's names.
const (
	StateOngoing       = "Ongoing"
	statePrepareCommit = "PrepareCommit"
	statePrepareAbort  = "PrepareAbort"
	stateInDoubt       = "InDoubt" // only an operator can end it
	stateUnknown       = "Unknown" // it is open in a partition, and no coordinator has named it
)

// Unfinished are the states in which a transaction may hold readers back.
var Unfinished = []string{StateOngoing, statePrepareCommit, statePrepareAbort, "PrepareEpochFence"}

// Findings are the transactions of a cluster, the oldest first.
type Findings struct {
	List []*Transaction
	// Pending are the offsets that they have sent for groups; those of one group are the oldest first.
	Pending []verdict.PendingOffset
	// Missing says who has not answered, each as a sentence. The list may lack something then.
	Missing []string
	// hidden is how many entries the reports leave out. Those in doubt are the last to go.
	hidden int
	// Ours says that some broker has answered as only Holdfast's do.
	Ours bool
	// Denied says that a broker has refused this login its report.
	Denied bool
	// noReports says that none was asked for.
	noReports bool
}

// Lacks says, in sentences, why the list may be incomplete.
func (f *Findings) Lacks() []string {
	if f.hidden == 0 {
		return f.Missing
	}
	return append(slices.Clip(f.Missing), fmt.Sprintf("the brokers have left out the %d youngest entries", f.hidden))
}

// Survey finds the transactions that are unfinished.
func Survey(ctx context.Context, a *ops.Conn, adm *kadm.Client) (*Findings, error) {
	f := &Findings{}
	return f.survey(ctx, a, adm, func() ([]string, error) { return f.listed(ctx, adm, nil, Unfinished) })
}

// Question narrows or widens a Look.
type Question struct {
	Idle bool   // also ids whose last transaction is finished
	ID   string // only this one; empty: all
	// NoReports leaves the leaders unasked, for a login that they would refuse. Offsets and doubts are unknown then.
	NoReports bool
}

// Look lists transactions. It describes only ids that a coordinator has listed, so that it never creates their topic.
func Look(ctx context.Context, a *ops.Conn, adm *kadm.Client, q Question) (*Findings, error) {
	states := Unfinished
	if q.Idle {
		states = nil
	}
	f := &Findings{noReports: q.NoReports}
	_, err := f.survey(ctx, a, adm, func() ([]string, error) {
		ids, err := f.listed(ctx, adm, nil, states)
		return slices.DeleteFunc(ids, func(id string) bool { return q.ID != "" && id != q.ID }), err
	})
	if err != nil {
		return nil, err
	}
	if q.ID != "" {
		f.keep(Choice{ID: q.ID, Producer: -1, Epoch: -1})
	}
	f.List = slices.DeleteFunc(f.List, func(t *Transaction) bool { return t.IsFinished() && !q.Idle })
	return f, nil
}

// SurveyOf finds those of a choice, also an id that is idle.
func SurveyOf(ctx context.Context, a *ops.Conn, adm *kadm.Client, c Choice) (*Findings, error) {
	f := &Findings{}
	_, err := f.survey(ctx, a, adm, func() ([]string, error) {
		if c.ID != "" {
			return []string{c.ID}, nil
		}
		return f.listed(ctx, adm, []int64{c.Producer}, nil)
	})
	if err != nil {
		return nil, err
	}
	f.keep(c)
	return f, nil
}

// keep drops what a choice does not take.
func (f *Findings) keep(c Choice) {
	// A leader that has taken over knows the producer of a transaction, but not its id.
	for _, t := range f.List {
		sameProducer := func(named *Transaction) bool { return named.ID != "" && named.Producer == t.Producer }
		if at := slices.IndexFunc(f.List, sameProducer); t.ID == "" && at >= 0 {
			t.ID = f.List[at].ID
		}
	}
	f.List = slices.DeleteFunc(f.List, func(t *Transaction) bool { return !c.takes(t) })
}

// survey asks the leaders first: what ends meanwhile is then young, and can be told from what no coordinator knows.
func (f *Findings) survey(ctx context.Context, a *ops.Conn, adm *kadm.Client, choose func() ([]string, error)) (*Findings, error) {
	m, err := adm.Metadata(ctx, kafka.TransactionsTopic)
	if _, hidden := errors.AsType[*kadm.AuthError](err); hidden { // the owner of an id need not see the internal topic
		m, err = adm.BrokerMetadata(ctx)
	}
	if err != nil {
		return nil, err
	}
	var doors []ops.Door
	if !f.noReports {
		doors = a.Doors(ctx, adm, m.Brokers)
	}
	coordinators := m.Topics[kafka.TransactionsTopic]
	if len(doors) > 0 && errors.Is(coordinators.Err, kerr.UnknownTopicOrPartition) {
		return f, nil // there has never been a transaction, and a question about one would create the topic
	}
	reports := f.reports(ctx, doors)
	var offline []int32
	for _, p := range coordinators.Partitions.Sorted() {
		if p.Leader < 0 {
			offline = append(offline, p.Partition)
		}
	}
	if len(offline) > 0 {
		f.miss("%d partition(s) of %s have no leader", len(offline), kafka.TransactionsTopic)
	}
	ids, err := choose()
	if err != nil {
		return nil, err
	}
	described, err := f.described(ctx, adm, ids)
	if err != nil {
		return nil, err
	}
	f.List = Merge(described, reports, a.Clock.Now())
	return f, nil
}

func (f *Findings) miss(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(f.Missing, text) {
		f.Missing = append(f.Missing, text)
	}
}

// partly notes the brokers whose answers are missing. The error is one that leaves nothing to show.
func (f *Findings) partly(err error) error {
	some, ok := errors.AsType[*kadm.ShardErrors](err)
	if !ok {
		return err
	}
	for _, e := range some.Errs {
		f.miss("a coordinator has not answered: %v", e.Err)
	}
	return nil
}

func (f *Findings) listed(ctx context.Context, adm *kadm.Client, producers []int64, states []string) ([]string, error) {
	listed, err := adm.ListTransactions(ctx, producers, states)
	return listed.TransactionalIDs(), f.partly(err)
}

// idsAtOnce is how many ids one request describes.
const idsAtOnce = 5_000

func (f *Findings) described(ctx context.Context, adm *kadm.Client, ids []string) (list []kadm.DescribedTransaction, err error) {
	for some := range slices.Chunk(ids, idsAtOnce) {
		described, err := adm.DescribeTransactions(ctx, some...)
		if err := f.partly(err); err != nil {
			return nil, err
		}
		for _, t := range described {
			switch {
			case t.Err == nil:
				list = append(list, t)
			case !errors.Is(t.Err, kerr.TransactionalIDNotFound):
				f.miss("a coordinator has not answered: %v", t.Err)
			}
		}
	}
	return list, nil
}

// reports are those of the brokers that are Holdfast's.
func (f *Findings) reports(ctx context.Context, doors []ops.Door) []admin.TransactionStatus {
	var list []admin.TransactionStatus
	ops.AskDoors(ctx, doors, admin.TransactionsRoute, func(d ops.Door, body []byte, why string) {
		var s admin.TransactionStatus
		if why == "" && json.Unmarshal(body, &s) != nil {
			why = "its report cannot be read"
		}
		f.Denied = f.Denied || ops.IsNotAllowed(why)
		if why != "" {
			f.miss("broker %d has not said what is open or in doubt in its partitions: %s", d.Broker, display.Clean(why))
			return
		}
		f.hidden += s.Hidden
		f.Pending = append(f.Pending, s.Pending...)
		f.Ours, list = true, append(list, s)
	})
	slices.Sort(f.Missing)
	return list
}
