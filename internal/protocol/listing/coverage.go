// Package listing lists the groups or transactions of a cluster, and checks whether the list is complete. Each broker
// lists only the partitions of __consumer_offsets or __transaction_state that it has loaded. So the entries of a
// partition whose leader is down or changing are missing without any error.
//
// Holdfast's brokers say in tagged fields which partitions they have listed. For other brokers, a partition counts as
// listed if its leader has answered, and had the same leader epoch before and after the request.
package listing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/units"
)

// Coverage says whether a list is complete. It is if Missing and Unchecked are nil.
type Coverage struct {
	// Missing says why the list is known to be incomplete.
	Missing error
	// Unchecked says why it is unknown whether the list is complete, although every broker has answered.
	Unchecked error
	// Silent holds the brokers that have not answered. It is empty unless Missing is set.
	Silent []Silent
	// Untagged is true if a broker has answered without the tagged fields, as Kafka and Holdfast 0.6.0 do.
	Untagged bool
}

// Silent is a broker that has not returned its part of a list.
type Silent struct {
	Broker int32
	Err    error
}

// Doubt returns why the list may be incomplete, or nil if it is complete.
func (c Coverage) Doubt() error { return cmp.Or(c.Missing, c.Unchecked) }

// answer is what one broker's response says about the coverage.
type answer struct {
	broker     int32
	err        error
	partitions int32 // the partition count of the coordinators' topic, or untold
	listed     []int32
}

const untold = -1

// The pause between two attempts doubles from pauseFirst to pauseLast, so all pauses together take 1.5 s.
const pauseFirst, pauseLast = 100 * time.Millisecond, 800 * time.Millisecond

// tally adds up the attempts of one list. A partition counts if any attempt has listed it.
type tally struct {
	topic      string
	partitions int32
	listed     map[int32]bool
	// isAnswered is true if any broker has answered. needsLeaders is true if one did so without the tagged fields.
	isAnswered, needsLeaders bool
	silent                   []Silent
	noLeaders                error // why the last attempt could not read the leaders
}

// cover calls `ask` until the brokers have listed every partition of the topic, or for a few seconds. The caller joins the
// entries of all calls. cover fails only if no broker has answered.
func cover(ctx context.Context, cl kmsg.Requestor, topic string, ask func() []answer) (Coverage, error) {
	t := tally{topic: topic, partitions: untold, listed: map[int32]bool{}}
	t.add(ask())
	if !t.isAnswered {
		return Coverage{}, t.silent[0].Err
	}
	if t.needsLeaders && !t.isComplete() {
		t.askBetweenLeaders(ctx, cl, ask)
	}
	for pause := pauseFirst; pause <= pauseLast && t.coverage().Missing != nil && wait(ctx, pause); pause *= 2 {
		if t.needsLeaders && t.noLeaders == nil {
			t.askBetweenLeaders(ctx, cl, ask)
		} else {
			t.add(ask())
		}
	}
	c := t.coverage()
	c.Untagged = t.needsLeaders
	return c, nil
}

// wait pauses by the clock of contexts, as the client's own retries do. It reports whether ctx has time left.
func wait(ctx context.Context, pause time.Duration) bool {
	paused, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	<-paused.Done()
	return ctx.Err() == nil
}

func (t *tally) add(answers []answer) {
	var silent []Silent
	for _, a := range answers {
		t.partitions = max(t.partitions, a.partitions)
		for _, p := range a.listed {
			t.listed[p] = true
		}
		if a.err != nil {
			silent = append(silent, Silent{a.broker, a.err})
		}
		t.needsLeaders = t.needsLeaders || a.err == nil && a.partitions == untold
	}
	slices.SortFunc(silent, func(x, y Silent) int { return cmp.Compare(x.Broker, y.Broker) })
	// An attempt that fails as a whole, because the time is over, says nothing about single brokers.
	if isAnswered := len(silent) < len(answers) || t.partitions != untold && !t.isAnswered; isAnswered || !t.isAnswered {
		t.silent, t.isAnswered = silent, isAnswered
	}
}

type leadership struct{ leader, epoch int32 }

// askBetweenLeaders makes an attempt for brokers that do not say which partitions they have listed.
func (t *tally) askBetweenLeaders(ctx context.Context, cl kmsg.Requestor, ask func() []answer) {
	before, err := leadersOf(ctx, cl, t.topic)
	if t.noLeaders = err; err != nil {
		return
	}
	answers := ask()
	t.add(answers)
	after, err := leadersOf(ctx, cl, t.topic)
	if t.noLeaders = err; err != nil {
		return
	}
	t.partitions = max(t.partitions, int32(len(after)))
	for p, l := range after {
		isLeader := func(a answer) bool { return a.broker == l.leader && a.err == nil && a.partitions == untold }
		if was, existed := before[p]; existed && was == l && l.leader >= 0 && slices.ContainsFunc(answers, isLeader) {
			t.listed[p] = true
		}
	}
}

// leadersOf returns the leaders of the topic's partitions, or none if the topic does not exist.
func leadersOf(ctx context.Context, cl kmsg.Requestor, topic string) (map[int32]leadership, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	told, err := q.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	leaders := map[int32]leadership{}
	for _, t := range told.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil, err
		}
		for _, p := range t.Partitions {
			leaders[p.Partition] = leadership{p.Leader, p.LeaderEpoch}
		}
	}
	return leaders, nil
}

func (t *tally) unlisted() int32 {
	n := t.partitions
	for p := range t.listed {
		if 0 <= p && p < t.partitions {
			n--
		}
	}
	return n
}

// isComplete reports whether every partition is listed. A cluster that has no such topic may keep its coordinators
// elsewhere, so then every broker must have answered.
func (t *tally) isComplete() bool {
	return t.partitions > 0 && t.unlisted() == 0 || t.partitions == 0 && len(t.silent) == 0 && t.noLeaders == nil
}

func (t *tally) coverage() Coverage {
	switch {
	case t.isComplete():
		return Coverage{}
	case len(t.silent) > 0:
		return Coverage{Missing: fmt.Errorf("no answer from broker %d: %w", t.silent[0].Broker, t.silent[0].Err), Silent: t.silent}
	case errors.Is(t.noLeaders, kerr.TopicAuthorizationFailed):
		return Coverage{Unchecked: fmt.Errorf("these brokers do not say whether every coordinator has answered, and the user may not "+
			"describe %s", t.topic)}
	case t.noLeaders != nil && t.partitions == untold:
		return Coverage{Unchecked: fmt.Errorf("the leaders of %s are not known: %w", t.topic, t.noLeaders)}
	}
	return Coverage{Missing: fmt.Errorf("there is no leader for %s of %s, or it is changing", units.Plural(t.unlisted(), "partition"),
		t.topic)}
}
