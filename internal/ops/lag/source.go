package lag

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/protocol/listing"
)

// Source queries a cluster for its groups and their lag.
type Source struct {
	Conn *ops.Conn // Conn must already be connected.
	// Timeout limits each round of requests, so that an unresponsive broker does not prevent the other results from
	// being shown.
	Timeout time.Duration
	// sharedReader, if not nil, is used for all rounds, so that a leader that has timed out is not queried again.
	sharedReader *leaders.Reader
}

func (s Source) reader() *leaders.Reader {
	return cmp.Or(s.sharedReader, &leaders.Reader{Client: s.Conn.Client, ListTimeout: s.Timeout})
}

func (s Source) admin() *kadm.Client { return kadm.NewClient(s.Conn.Client) }

var errNoAnswer = errors.New("no answer in time")

// explainTimeout replaces a context deadline error with the plainer errNoAnswer, and returns other errors
// unchanged.
func explainTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return errNoAnswer
	}
	return err
}

// List returns the groups in the given states, or all groups, sorted and with their lags in records. It waits for at most
// `timeout` for their names.
func (s Source) List(ctx context.Context, timeout time.Duration, states ...string) ([]Group, listing.Coverage, error) {
	list, coverage, err := s.ListNames(ctx, timeout, states...)
	if err != nil {
		return nil, coverage, err
	}
	for i, g := range s.Lags(ctx, Names(list)) {
		list[i] = g.WithListing(&list[i])
	}
	return list, coverage, nil
}

// Names returns the names of the groups.
func Names(list []Group) []string {
	names := make([]string, len(list))
	for i := range list {
		names[i] = list[i].Group
	}
	return names
}

// WithListing returns g, a result of Lags, with the state, protocol, coordinator and type from the group's
// ListNames entry.
func (g Group) WithListing(listed *Group) Group {
	g.State, g.Protocol, g.Coordinator = listed.State, listed.Protocol, listed.Coordinator
	if !g.IsShare() { // Keep the type Share, because the request for the group types may have failed.
		g.Type = listed.Type
	}
	return g
}

// ListNames is like List, but fetches no members, offsets or lags. Every returned group therefore has Err set.
func (s Source) ListNames(ctx context.Context, timeout time.Duration, states ...string) ([]Group, listing.Coverage, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found, err := listing.Groups(ctx, s.Conn.Client, states...)
	if err != nil {
		return nil, found.Coverage, err
	}
	list := make([]Group, len(found.ByName))
	for i, name := range found.Names() {
		list[i] = failedGroup(name, errNoAnswer)
		g, listed := &list[i], found.ByName[name]
		g.State, g.Protocol, g.Coordinator = listed.GroupState, listed.ProtocolType, listed.Coordinator
		if kind := strings.ToLower(listed.GroupType); kind == Consumer || kind == Streams || kind == Share {
			g.Type = kind
		}
	}
	return list, found.Coverage, nil
}

// Lags describes the named groups with their lags in records, in the order of `names`. Every group that is not a
// share group is described as a classic group.
func (s Source) Lags(ctx context.Context, names []string) []Group {
	// Fetch the offsets first. That call reports authorization failures per group, whereas one such failure would
	// end the whole description.
	short, cancel := context.WithTimeout(ctx, s.Timeout)
	committed := s.admin().FetchManyOffsets(short, names...)
	cancel()
	short, cancel = context.WithTimeout(ctx, s.Timeout)
	unstarted := AddUnstarted(short, s.Conn.Client, committed)
	cancel()
	asOf := s.Conn.Clock.Now()
	var answered []string
	topics := s.newTopicSelection(len(names))
	for name, r := range committed {
		if r.Err != nil {
			continue
		}
		answered = append(answered, name)
		for topic := range r.Fetched {
			topics.chosen[topic] = true
		}
	}
	found, failed := s.describe(ctx, answered)
	for _, name := range names {
		topics.addNamed(ctx, found[name].topics)
	}
	m := s.fetchLogOffsets(ctx, topics.sorted())
	list := make([]Group, len(names))
	for i, name := range names {
		d, isDescribed := found[name]
		if err := cmp.Or(committed[name].Err, d.err); err != nil || !isDescribed {
			list[i] = failedGroup(name, cmp.Or(err, failed, errNoAnswer))
			continue
		}
		list[i] = groupOf(d, committed[name].Fetched, m, asOf, topics.each)
		list[i].beginAtStarts(unstarted[name])
	}
	s.confirmExpired(ctx, list)
	s.findShares(ctx, list)
	return list
}

// FailedLookup describes a detail of a group that Explain or FindMissed could not fetch.
type FailedLookup struct {
	What       LookupKind
	Group      string           // Group is empty if the lookup concerned all groups.
	Err        error            // Err is nil for LookupPendingOwner.
	Message    string           // Message is the error message that the broker sent with Err.
	Partitions []TopicPartition // Partitions are the partitions with pending offsets. They are set only for LookupPendingOwner.
}

// LookupKind says which information a FailedLookup was meant to fetch.
type LookupKind uint8

// The kinds of lookups that may fail.
const (
	LookupAssignments    LookupKind = iota // LookupAssignments fetches the assignments of a KIP-848 consumer group.
	LookupOpenTxns                         // LookupOpenTxns fetches the open transactions.
	LookupPendingOffsets                   // LookupPendingOffsets fetches the transactions that have pending offset commits.
	// LookupPendingOwner finds the transaction behind a group's pending offsets. It fails if no broker reports that
	// transaction to this user.
	LookupPendingOwner
	LookupMissed   // LookupMissed fetches the offset ranges that a group has missed; see FindMissed.
	LookupSettings // LookupSettings fetches the settings of a share group.
)

// Explain adds details to groups that Lags has returned: KIP-848 assignments, share group settings, blocking
// transactions, the age of the lag, and hot partitions. It returns the lookups that failed.
func (s Source) Explain(ctx context.Context, list []Group, e ReadBudget) []FailedLookup {
	gaps := s.findAssignments(ctx, list)
	gaps = append(gaps, s.findSettings(ctx, list)...)
	gaps = append(gaps, s.findTransactions(ctx, list)...)
	s.FindAges(ctx, list, e)
	s.FindHotPartitions(ctx, list)
	return gaps
}
