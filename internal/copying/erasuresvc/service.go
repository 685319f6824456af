// Package erasuresvc serves `holdfast topic erase` in a broker. The broker that gets the call asks all others what they have
// of the topic, and then checks the store. Package erasure decides what is left.
package erasuresvc

import (
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/copying/archivesvc"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/storage/datadir"
)

// A call has a minute. These are the shares of the controller, the brokers and the store.
const metadataTimeout, brokerTimeout, storeTimeout = 5 * time.Second, 20 * time.Second, 30 * time.Second

// Service answers calls about erasures. It has no state, and all its fields are required.
type Service struct {
	Self     kafka.BrokerID
	Quorum   *quorum.Quorum
	Broker   *broker.Broker
	Dir      *datadir.Dir
	Cleaner  *compactionsvc.Cleaner
	Archiver *archivesvc.Service
	Send     peer.Send
}

// Handle serves a client's call. The caller must have authorized it.
func (s *Service) Handle(ctx context.Context, call erasure.Call) (erasure.Report, error) {
	if call.Step == erasure.PreviewTrim {
		notes, err := s.Archiver.PreviewTrim(ctx, call)
		return erasure.Report{Notes: notes}, err
	}
	short, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	if err := s.Broker.Confirmer().AwaitCommitted(short); err != nil {
		return erasure.Report{}, fmt.Errorf("no controller has confirmed this broker's metadata: %w", err)
	}
	image, now := s.Quorum.Image(), s.Broker.Confirmer().Stamp()
	t := image.Served().TopicByName(call.Topic)
	if t != nil && len(t.CutOffs) > 0 { // An earlier cut-off must not stand in, whatever the clocks say.
		now = max(now, t.CutOffs[len(t.CutOffs)-1].At+1)
	}
	if call.CutOff == 0 || call.CutOff > now {
		call.CutOff = now
	}
	call.Metadata, call.Spans = image.Offset(), nil
	survey := &erasure.Survey{Call: call, Topic: t, Deleted: slices.Collect(image.DeletedAs(call.Topic))}
	members := image.Brokers() // A member that is only a controller may have been a broker.
	if call.Step == erasure.Begin {
		return s.begin(ctx, survey, members, now)
	}
	survey.Findings = s.ask(ctx, members, call)
	call.Spans = survey.Spans()
	if len(call.Spans) > 0 {
		survey.Findings = s.ask(ctx, members, call)
	}
	short, cancel = context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	copies, err := s.Archiver.Remains(short, survey)
	store := erasure.Findings{Holder: erasure.None, Copies: copies}
	if err != nil {
		store.Copies, store.Errors = nil, []string{"the store was not checked: " + err.Error()}
	}
	survey.Findings = append(survey.Findings, store)
	return survey.Decide(image.Archive() != nil), nil
}

// begin records the leaders' offsets for a cut-off that has none, under the time `now`, which also covers earlier cut-offs.
// Where that is not possible, later checks use the offsets of their own time.
func (s *Service) begin(ctx context.Context, survey *erasure.Survey, members []*meta.Broker, now kafka.Timestamp) (erasure.Report, error) {
	t, r := survey.Topic, erasure.Report{Topic: survey.Call.Topic, CutOff: survey.Call.CutOff}
	if t == nil {
		return r, nil
	}
	settings, _ := policy.InForce(s.Broker.Settings(), t)
	r.Exists, r.IsCompacted = true, settings.Compact
	if t.CutOffFrom(r.CutOff) != nil {
		return r, nil
	}
	leaders := slices.DeleteFunc(members, func(b *meta.Broker) bool {
		return !slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool { return p.Leader == b.ID })
	})
	survey.Findings = s.ask(ctx, leaders, survey.Call)
	logs, leaderless := survey.Present()
	if len(leaderless) > 0 {
		return r, nil
	}
	cutOff := meta.CutOff{ID: t.ID, At: now}
	for _, l := range logs {
		cutOff.Partitions = append(cutOff.Partitions, l.LogBounds)
	}
	_, err := s.Quorum.Submit(ctx, controller.NoteCutOff{CutOff: cutOff})
	return r, err
}

// ask returns the findings of each of the brokers.
func (s *Service) ask(ctx context.Context, brokers []*meta.Broker, call erasure.Call) []erasure.Findings {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	answers := make([]erasure.Findings, len(brokers))
	parallel.Each(len(brokers), len(brokers), func(i int) {
		var err error
		switch b := brokers[i]; {
		case b.Fenced:
			answers[i].Errors = []string{"it is fenced, so its disk was not checked; start it, or decommission it"}
		case b.ID == s.Self:
			answers[i] = s.Local(ctx, call)
		default:
			answers[i], err = peer.Ask(ctx, s.Send, peer.Target{To: b.ID, Purpose: peer.ReadBack}, erasure.LocalOperation, call)
		}
		if err != nil {
			answers[i] = erasure.Findings{Errors: []string{"it has not answered: " + err.Error()}}
		}
		answers[i].Holder = brokers[i].ID
	})
	return answers
}
