package topicpages

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/ops/plan"
	"holdfast/internal/serving/report"
)

const (
	// durabilityTTL is how long a topic's durability settings and weak-acks producers are cached. It exceeds the
	// page's refresh interval because both rarely change.
	durabilityTTL = 5 * time.Second
	// writersShown limits the rows in the table of producers that use acks=0 or acks=1.
	writersShown = 20
)

// durabilityInfo describes what an acknowledgement guarantees for a topic.
type durabilityInfo struct {
	ackSettings
	// Weak lists the producers that use acks=0 or acks=1. It is nil if the user may not describe the cluster.
	Weak    *weakWriters
	Problem *console.Problem
}

// ackSettings holds the topic settings that affect acknowledgements and group-based retention. The values are empty
// if the user may not describe the topic's configs.
type ackSettings struct {
	Durability, AcksPolicy, MinISR string
	Waiting                        plan.RetentionWait
}

// weakWriters lists the clients that have produced to a topic with acks=0 or acks=1.
type weakWriters struct {
	Rows []weakWriter
	// Others counts the batches from clients that are not listed, because brokers track only a limited number of
	// clients and the table is limited too.
	Others  int64
	Missing []string
}

type weakWriter struct {
	report.WeakClient
	Outcome statusLabel
}

func ackSettingsOf(r *console.Request, t topic) (ackSettings, error) {
	if !t.may(kmsg.ACLOperationDescribeConfigs) {
		return ackSettings{}, nil
	}
	return console.Cached(r, t.name, durabilityTTL, func(ctx context.Context) (ackSettings, error) {
		keys := []string{"durability", "acks.policy", "min.insync.replicas", config.GroupsKey, config.GroupsMaxKey}
		list, err := settingsOf(ctx, localBroker(r), kmsg.ConfigResourceTypeTopic, t.name, keys)
		return ackSettings{Durability: valueOf(list, keys[0]), AcksPolicy: valueOf(list, keys[1]), MinISR: valueOf(list, keys[2]),
			Waiting: plan.ParseRetentionWait(valueOf(list, keys[3]), valueOf(list, keys[4]))}, err
	})
}

// durabilityOf loads the durability section of a topic's page. An error is returned in the Problem field, so it
// never fails the page.
func durabilityOf(r *console.Request, t topic) (p durabilityInfo) {
	var err error
	if p.ackSettings, err = ackSettingsOf(r, t); err == nil && r.SeesCluster() {
		policy, route := p.AcksPolicy, report.WeakAcksRoute.With(report.Selection{Topic: t.name}.Query())
		p.Weak, err = console.Cached(r, t.name+"/"+policy, durabilityTTL, func(ctx context.Context) (*weakWriters, error) {
			return newWeakWriters(t.name, policy, queryRoute(ctx, r, replicaBrokers(t.partitions), route)), nil
		})
	}
	if err != nil {
		p.Problem = new(console.Explain(err))
	}
	return p
}

// newWeakWriters sums the brokers' counts of acks=0 and acks=1 batches for one topic.
func newWeakWriters(topic, policy string, statuses brokerResults[report.WeakAckStatus]) *weakWriters {
	w, batches := &weakWriters{Missing: statuses.missing()}, map[report.WeakClient]int64{}
	for _, s := range statuses.byBroker {
		w.Others += s.Topics[topic].Zero + s.Topics[topic].One
		for _, c := range s.Clients {
			if c.Topic == topic {
				batches[report.WeakClient{ClientID: c.ClientID, Acks: c.Acks}] += c.Batches
			}
		}
	}
	for c, n := range batches {
		c.Batches = n
		w.Rows = append(w.Rows, weakWriter{c, weakAcksLabel(c.Acks, policy)})
	}
	slices.SortFunc(w.Rows, func(a, b weakWriter) int {
		return cmp.Or(cmp.Compare(b.Batches, a.Batches), cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Acks, b.Acks))
	})
	w.Rows = w.Rows[:min(len(w.Rows), writersShown)]
	for _, row := range w.Rows {
		w.Others = max(0, w.Others-row.Batches)
	}
	return w
}

// weakAcksLabel returns the label that says how a write with the given acks value is treated under the topic's
// acks.policy.
func weakAcksLabel(acks int16, policy string) statusLabel {
	switch {
	case policy == "reject":
		return statusLabel{warning, "refused", "this topic takes only acks=all"}
	case acks == 0:
		return statusLabel{warning, "not covered", "it asks for no acknowledgement, and does not learn of a lost record"}
	case policy == "upgrade":
		return statusLabel{good, "safe", "it is treated as acks=all"}
	case policy == "":
		return statusLabel{warning, "unknown", "that depends on acks.policy"}
	}
	return statusLabel{bad, "can lose", "the leader acknowledges alone"}
}
