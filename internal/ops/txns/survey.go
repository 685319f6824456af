package txns

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/listing"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/report"
)

// The states of a transaction. All but the last two have the same names as in Kafka.
const (
	StateOngoing       = "Ongoing"
	statePrepareCommit = "PrepareCommit"
	statePrepareAbort  = "PrepareAbort"
	// stateInDoubt means that the outcome may have been lost, so that only an operator can end the transaction.
	stateInDoubt = "InDoubt"
	// stateUnknown means that the transaction is open in a partition, but no coordinator has reported it.
	stateUnknown = "Unknown"
)

// Unfinished lists the states in which a transaction may block read_committed consumers.
var Unfinished = []string{StateOngoing, statePrepareCommit, statePrepareAbort, "PrepareEpochFence"}

// Findings holds the transactions found in a cluster, oldest first, and says which responses were missing.
type Findings struct {
	List []*Transaction
	// Pending holds the pending offset commits of the open transactions. Within one group, the oldest comes first.
	Pending []healthcheck.PendingOffset
	// Conflicts lists the transactional ids that two producers have recently used at the same time.
	Conflicts []healthcheck.ProducerConflict
	// Missing has one sentence for each response that is missing. If there are any, List may be incomplete.
	Missing []string
	// hidden is the number of entries that the brokers left out of their reports. Transactions in doubt are left
	// out last.
	hidden int
	// IsHoldfast is true if at least one broker has returned a transaction report, which only Holdfast brokers do.
	IsHoldfast bool
	// Denied is true if a broker refused its transaction report because the user lacks permission.
	Denied bool
	// noReports is true if the brokers' transaction reports were not requested.
	noReports bool
}

// Lacks returns one sentence for each reason why the list of transactions may be incomplete.
func (f *Findings) Lacks() []string {
	if f.hidden == 0 {
		return f.Missing
	}
	return append(slices.Clip(f.Missing), "the brokers have left out the "+units.Plural(f.hidden, "youngest entry"))
}

// Survey returns the cluster's unfinished transactions.
func Survey(ctx context.Context, a *ops.Conn, adm *kadm.Client) (*Findings, error) {
	f := &Findings{}
	return f.survey(ctx, a, adm, func() ([]string, error) { return f.listIDs(ctx, a, nil, Unfinished) })
}

// ListOptions selects which transactions List returns.
type ListOptions struct {
	Idle bool   // Idle also includes the transactional ids whose last transaction is finished.
	ID   string // ID restricts the list to one transactional id, unless it is empty.
	// NoReports skips the brokers' transaction reports, for a user who may not read them. First offsets, and
	// whether a transaction is in doubt, are then unknown.
	NoReports bool
}

// List returns the transactions that q selects. It describes only ids that a coordinator has listed, so that it
// never causes __transaction_state to be created.
func List(ctx context.Context, a *ops.Conn, adm *kadm.Client, q ListOptions) (*Findings, error) {
	states := Unfinished
	if q.Idle {
		states = nil
	}
	f := &Findings{noReports: q.NoReports}
	_, err := f.survey(ctx, a, adm, func() ([]string, error) {
		ids, err := f.listIDs(ctx, a, nil, states)
		return slices.DeleteFunc(ids, func(id string) bool { return q.ID != "" && id != q.ID }), err
	})
	if err != nil {
		return nil, err
	}
	if q.ID != "" {
		f.keep(Selector{ID: q.ID, Producer: -1, Epoch: -1})
	}
	f.List = slices.DeleteFunc(f.List, func(t *Transaction) bool { return t.IsFinished() && !q.Idle })
	return f, nil
}

// SurveyOf returns the transactions that c selects, including a transactional id whose last transaction is
// finished.
func SurveyOf(ctx context.Context, a *ops.Conn, adm *kadm.Client, c Selector) (*Findings, error) {
	f := &Findings{}
	_, err := f.survey(ctx, a, adm, func() ([]string, error) {
		if c.ID != "" {
			return []string{c.ID}, nil
		}
		return f.listIDs(ctx, a, []int64{c.Producer}, nil)
	})
	if err != nil {
		return nil, err
	}
	f.keep(c)
	return f, nil
}

// keep removes the transactions that c does not select.
func (f *Findings) keep(c Selector) {
	// A new leader knows the producer id of an open transaction but not its transactional id, so copy that id from
	// another entry.
	for _, t := range f.List {
		sameProducer := func(named *Transaction) bool { return named.ID != "" && named.Producer == t.Producer }
		if at := slices.IndexFunc(f.List, sameProducer); t.ID == "" && at >= 0 {
			t.ID = f.List[at].ID
		}
	}
	f.List = slices.DeleteFunc(f.List, func(t *Transaction) bool { return !c.matches(t) })
	f.Conflicts = slices.DeleteFunc(f.Conflicts, func(x healthcheck.ProducerConflict) bool {
		return !slices.ContainsFunc(f.List, func(t *Transaction) bool { return t.ID == x.ID })
	})
}

// survey fills f with the brokers' reports and the descriptions of the ids that `choose` returns. It queries the
// leaders before the coordinators. A transaction that ends in between is then young, which distinguishes it from a
// transaction that no coordinator knows.
func (f *Findings) survey(ctx context.Context, a *ops.Conn, adm *kadm.Client, choose func() ([]string, error)) (*Findings, error) {
	m, err := coordinatorMetadata(ctx, adm)
	if err != nil {
		return nil, err
	}
	var endpoints []ops.Door
	if !f.noReports && !ops.WouldBeDenied(ctx, access.Describe, access.Cluster, access.ClusterName) {
		endpoints = a.Doors(ctx, adm, m.Brokers)
	}
	coordinators := m.Topics[kafka.TransactionsTopic]
	if len(endpoints) > 0 && errors.Is(coordinators.Err, kerr.UnknownTopicOrPartition) {
		return f, nil // The cluster has never had a transaction, and a request about one would create __transaction_state.
	}
	reports := f.reports(ctx, endpoints)
	ids, err := choose()
	if err != nil {
		return nil, err
	}
	described, err := f.describe(ctx, adm, ids)
	if err != nil {
		return nil, err
	}
	f.List = Merge(described, reports, a.Clock.Now())
	return f, nil
}

// coordinatorMetadata returns the brokers, and __transaction_state if the user may describe it. A user who may
// describe a transactional id may still lack that permission.
func coordinatorMetadata(ctx context.Context, adm *kadm.Client) (kadm.Metadata, error) {
	if !ops.WouldBeDenied(ctx, access.Describe, access.Topic, kafka.TransactionsTopic) {
		m, err := adm.Metadata(ctx, kafka.TransactionsTopic)
		if _, hidden := errors.AsType[*kadm.AuthError](err); !hidden {
			return m, err
		}
	}
	return adm.BrokerMetadata(ctx)
}

func (f *Findings) noteMissing(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(f.Missing, text) {
		f.Missing = append(f.Missing, text)
	}
}

// notePartialFailure adds the coordinators that failed in a sharded request to f.Missing, and returns nil. Any
// other error is returned unchanged, because it leaves no result to show.
func (f *Findings) notePartialFailure(err error) error {
	some, ok := errors.AsType[*kadm.ShardErrors](err)
	if !ok {
		return err
	}
	for _, e := range some.Errs {
		f.noteMissing("a coordinator has not answered: %v", e.Err)
	}
	return nil
}

func (f *Findings) listIDs(ctx context.Context, a *ops.Conn, producers []int64, states []string) ([]string, error) {
	listed, err := listing.Transactions(ctx, a.Client, producers, states)
	for _, x := range listed.Silent {
		f.noteMissing("a coordinator has not answered: %v", x.Err)
	}
	switch {
	case err != nil && ctx.Err() == nil: // The leaders' reports may still show transactions.
		f.noteMissing("a coordinator has not answered: %v", err)
	case err != nil:
		return nil, err
	case listed.Missing != nil && len(listed.Silent) == 0:
		f.noteMissing("%v", listed.Missing)
	}
	return slices.Sorted(maps.Keys(listed.Producers)), nil
}

// idsAtOnce is the number of transactional ids in one DescribeTransactions request.
const idsAtOnce = 5_000

func (f *Findings) describe(ctx context.Context, adm *kadm.Client, ids []string) (list []kadm.DescribedTransaction, err error) {
	for some := range slices.Chunk(ids, idsAtOnce) {
		described, err := adm.DescribeTransactions(ctx, some...)
		if err := f.notePartialFailure(err); err != nil {
			return nil, err
		}
		for _, t := range described {
			switch {
			case t.Err == nil:
				list = append(list, t)
			case !errors.Is(t.Err, kerr.TransactionalIDNotFound):
				f.noteMissing("a coordinator has not answered: %v", t.Err)
			}
		}
	}
	return list, nil
}

// reports fetches the transaction report of each broker from its admin endpoint, and notes failures in f.Missing.
// Only Holdfast brokers have such reports.
func (f *Findings) reports(ctx context.Context, endpoints []ops.Door) []report.TransactionStatus {
	var list []report.TransactionStatus
	for _, r := range ops.ReadEach(ctx, endpoints, report.TransactionsRoute) {
		if r.Err != nil {
			f.Denied = f.Denied || errors.Is(r.Err, ops.ErrDenied)
			f.noteMissing("broker %d has not said what is open or in doubt in its partitions: %s", r.From.Broker,
				display.Clean(r.Err.Error()))
			continue
		}
		f.hidden += r.Value.Hidden
		f.Pending = append(f.Pending, r.Value.Pending...)
		f.Conflicts = append(f.Conflicts, r.Value.Conflicts...)
		f.IsHoldfast, list = true, append(list, r.Value)
	}
	slices.Sort(f.Missing)
	return list
}
