package ops

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// Each broker answers from its own copy of the metadata, and the client asks any of them. One that has not
// heard of `topic alter -r 3` yet describes a topic with one replica, which is in sync: all seems well.

const (
	// catchUpMax is how long a broker may take to apply what another member has. It usually takes milliseconds.
	catchUpMax   = 2 * DoorAnswerMax
	catchUpEvery = 10 * time.Millisecond
)

// mayDiffer reports whether it is worth waiting for the brokers to agree. One that is silent, not ready or
// without a controller may never do so, and is named for that.
func (s *survey) mayDiffer(m kadm.Metadata) bool {
	return len(s.Statuses) > 1 && !slices.ContainsFunc(m.Brokers, func(b kadm.BrokerDetail) bool {
		status := s.Statuses[b.NodeID]
		return !status.Ready || status.Quorum.Leader == kafka.NoBroker || status.ClusterID != m.Cluster
	})
}

// awaitNewest waits until the brokers have applied every change that a member knew to be committed when it gave its
// status. Whichever of them answers afterwards knows all that was done before the survey began.
func (s *survey) awaitNewest(ctx context.Context, now clock.Clock, brokers []int32) {
	var newest kafka.Offset
	for _, status := range s.Statuses {
		newest = max(newest, status.Quorum.Committed)
	}
	behind := slices.DeleteFunc(slices.Clone(s.doors), func(d Door) bool { return !slices.Contains(brokers, d.Broker) })
	said := maps.Clone(s.Statuses)
	for began := now.Now(); ; {
		behind = slices.DeleteFunc(behind, func(d Door) bool { return appliedBy(said[d.Broker]) >= newest })
		if len(behind) == 0 || now.Since(began) > catchUpMax || !clock.Wait(ctx, now, catchUpEvery, nil) {
			break
		}
		said, _ = BrokerStatuses(ctx, behind) // who is silent stays behind
	}
	for _, d := range behind {
		s.Unanswered = append(s.Unanswered, fmt.Sprintf("broker %d has not applied the newest changes of metadata", d.Broker))
	}
}

// appliedBy is the end of the metadata that a broker answers from. An older one tells only what it is about to apply.
func appliedBy(s admin.BrokerStatus) kafka.Offset {
	return cmp.Or(s.Quorum.Applied, s.Quorum.Committed)
}

// addUnheardDemotion speaks for a broker whose disk is so slow that it has not stored its own demotion yet.
func (s *survey) addUnheardDemotion() {
	var newest admin.BrokerStatus
	for _, status := range s.Statuses {
		if appliedBy(status) > appliedBy(newest) {
			newest = status
		}
	}
	for _, m := range newest.Members {
		b, disk := s.member(m.ID), s.Statuses[int32(m.ID)].Disk
		if m.Demoted && b != nil && !b.Fenced && disk != nil && !b.Has(verdict.Demoted) {
			b.Checks = append(b.Checks, verdict.UnheardDemotion(m.ID, time.Duration(disk.ProbeSeconds*float64(time.Second))))
		}
	}
}
