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
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/copying/archivesvc"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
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
	short, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	if err := s.Broker.Confirmer().AwaitCommitted(short); err != nil {
		return erasure.Report{}, fmt.Errorf("no controller has confirmed this broker's metadata: %w", err)
	}
	image, now := s.Quorum.Image(), s.Broker.Confirmer().Stamp()
	survey := &erasure.Survey{Name: call.Topic, CutOff: call.CutOff, Now: now, Topic: image.Served().TopicByName(call.Topic),
		Deleted: slices.Collect(image.DeletedAs(call.Topic)), WipeDelay: datadir.WipeDelayMax,
		IsFinalised: image.FeatureLevel() >= meta.LevelRelease080}
	present := now
	if t := survey.Topic; t != nil && len(t.CutOffs) > 0 { // An earlier cut-off must not stand in, whatever the clocks say.
		present = max(now, t.CutOffs[len(t.CutOffs)-1].At+1)
	}
	if call.CutOff == 0 || call.CutOff > present {
		survey.CutOff = present
	}
	survey.Brokers = s.askAll(ctx, image, call)
	if call.Step == erasure.Begin {
		r := erasure.Decide(survey)
		r.Places = nil
		if survey.Topic == nil || survey.Topic.CutOffFrom(survey.CutOff) != nil {
			return r, nil
		}
		survey.CutOff = present // The present offsets also cover an earlier cut-off that has none.
		return r, s.record(ctx, survey)
	}
	short, cancel = context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	var err error
	if survey.Store, err = s.Archiver.Remains(short, survey); err != nil {
		survey.Store, survey.Errors = erasure.Store{}, []string{"the store was not checked: " + err.Error()}
	}
	return erasure.Decide(survey), nil
}

// record stores the survey's cut-off. Where that is not possible, later checks use the offsets of their own time.
func (s *Service) record(ctx context.Context, survey *erasure.Survey) error {
	bounds, leaderless := survey.Bounds()
	if len(leaderless) > 0 || !survey.IsFinalised {
		return nil
	}
	_, err := s.Quorum.Submit(ctx, controller.NoteCutOff{CutOff: meta.CutOff{ID: survey.Topic.ID, At: survey.CutOff, Partitions: bounds}})
	return err
}

func (s *Service) askAll(ctx context.Context, image *meta.Image, call erasure.Call) []erasure.Broker {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	call.Metadata = image.Offset()
	members := slices.DeleteFunc(image.Brokers(), func(b *meta.Broker) bool { return !b.Role.HoldsPartitions() })
	answers := make([]erasure.Broker, len(members))
	parallel.Each(len(members), len(members), func(i int) {
		id := members[i].ID
		switch {
		case members[i].Fenced:
			answers[i] = erasure.Broker{ID: id, Errors: []string{"it is fenced, so its disk was not checked; start it, or decommission it"}}
		case id == s.Self:
			answers[i] = s.Local(ctx, call)
		default:
			var err error
			question := peer.CallRequest{To: id, Purpose: peer.ReadBack, Tag: wire.ErasureTag, Call: call}
			if answers[i], err = peer.Ask[erasure.Broker](ctx, s.Send, question); err != nil {
				answers[i] = erasure.Broker{ID: id, Errors: []string{"it is unreachable or runs an older version: " + err.Error()}}
			}
		}
	})
	return answers
}
