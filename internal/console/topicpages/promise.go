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
	"holdfast/internal/serving/admin"
)

const (
	// promiseKeptFor is longer than a refresh: settings and writers change seldom.
	promiseKeptFor = 5 * time.Second
	// writersShown bounds the table of weak writers.
	writersShown = 20
)

// promise is what an acknowledgement of a topic is worth.
type promise struct {
	terms
	// Weak is nil for a user who may not describe the cluster.
	Weak    *weakWriters
	Problem *console.Problem
}

// terms are the values of the settings on acknowledgements; empty: the user may not see them.
type terms struct {
	Durability, AcksPolicy, MinISR string
	Waiting                        plan.Waiting
}

// weakWriters are the clients that have asked for less than acks=all.
type weakWriters struct {
	Rows []weakWriter
	// Others is how many batches came from clients that are not named: brokers remember only so many.
	Others  int64
	Missing []string
}

type weakWriter struct {
	admin.WeakClient
	Outcome remark
}

func termsOf(r *console.Request, t topic) (terms, error) {
	if !t.may(kmsg.ACLOperationDescribeConfigs) {
		return terms{}, nil
	}
	return console.Cached(r, t.name, promiseKeptFor, func(ctx context.Context) (terms, error) {
		keys := []string{"durability", "acks.policy", "min.insync.replicas", config.GroupsKey, config.GroupsMaxKey}
		list, err := settingsOf(ctx, here(r), kmsg.ConfigResourceTypeTopic, t.name, keys)
		return terms{Durability: valueOf(list, keys[0]), AcksPolicy: valueOf(list, keys[1]), MinISR: valueOf(list, keys[2]),
			Waiting: plan.WaitingOf(valueOf(list, keys[3]), valueOf(list, keys[4]))}, err
	})
}

// promiseOf never fails the page.
func promiseOf(r *console.Request, t topic) (p promise) {
	var err error
	if p.terms, err = termsOf(r, t); err == nil && r.SeesCluster() {
		policy, route := p.AcksPolicy, admin.WeakAcksRoute+admin.Selection{Topic: t.name}.Query()
		p.Weak, err = console.Cached(r, t.name+"/"+policy, promiseKeptFor, func(ctx context.Context) (*weakWriters, error) {
			return newWeakWriters(t.name, policy, askRoute[admin.WeakAckStatus](ctx, r, holders(t.partitions), route)), nil
		})
	}
	if err != nil {
		p.Problem = new(console.Explain(err))
	}
	return p
}

// newWeakWriters adds up what each broker has counted. An older one tells of all topics.
func newWeakWriters(topic, policy string, told answers[admin.WeakAckStatus]) *weakWriters {
	w, batches := &weakWriters{Missing: told.missing()}, map[admin.WeakClient]int64{}
	for _, s := range told.of {
		w.Others += s.Topics[topic].Zero + s.Topics[topic].One
		for _, c := range s.Clients {
			if c.Topic == topic {
				batches[admin.WeakClient{ClientID: c.ClientID, Acks: c.Acks}] += c.Batches
			}
		}
	}
	for c, n := range batches {
		c.Batches = n
		w.Rows = append(w.Rows, weakWriter{c, outcome(c.Acks, policy)})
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

// outcome is what such a write gets under the topic's acks.policy.
func outcome(acks int16, policy string) remark {
	switch {
	case policy == "reject":
		return remark{warning, "refused", "this topic takes only acks=all"}
	case acks == 0:
		return remark{warning, "not covered", "it asks for no acknowledgement, and does not learn of a lost record"}
	case policy == "upgrade":
		return remark{good, "safe", "it is treated as acks=all"}
	case policy == "":
		return remark{warning, "unknown", "that depends on acks.policy"}
	}
	return remark{bad, "can lose", "the leader acknowledges alone"}
}
