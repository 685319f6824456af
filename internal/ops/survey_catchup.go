package ops

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// A survey waits for all brokers to apply the newest metadata, because the client may query any of them. A broker
// that has not yet applied `topic alter -r 3` would describe one in-sync replica, and the topic would wrongly look
// healthy.

const (
	// catchUpTimeout is how long a broker may take to apply metadata that another node has committed. It usually
	// takes milliseconds.
	catchUpTimeout = 2 * DoorAnswerMax
	catchUpEvery   = 10 * time.Millisecond
)

// shouldAwaitMetadata reports whether it is worth waiting for the brokers' metadata to converge. It is false if
// some broker is unresponsive, not ready or without a controller, because that broker may never catch up and is
// reported anyway.
func (s *survey) shouldAwaitMetadata(m kadm.Metadata) bool {
	return len(s.Statuses) > 1 && !slices.ContainsFunc(m.Brokers, func(b kadm.BrokerDetail) bool {
		status := s.Statuses[b.NodeID]
		return !status.Ready || status.Quorum.Leader == kafka.NoBroker || status.ClusterID != m.Cluster
	})
}

// awaitMetadata waits up to catchUpTimeout until the brokers have applied the highest metadata offset that any node
// reported as committed. Later responses then reflect every change made before the survey began. Brokers that stay
// behind are noted in s.Unanswered.
func (s *survey) awaitMetadata(ctx context.Context, now clock.Clock, brokers []int32) {
	var newest kafka.Offset
	for _, status := range s.Statuses {
		newest = max(newest, status.Quorum.Committed)
	}
	behind := slices.DeleteFunc(slices.Clone(s.endpoints), func(d Door) bool { return !slices.Contains(brokers, d.Broker) })
	said := maps.Clone(s.Statuses)
	for began := now.Now(); ; {
		behind = slices.DeleteFunc(behind, func(d Door) bool { return said[d.Broker].Quorum.Applied >= newest })
		if len(behind) == 0 || now.Since(began) > catchUpTimeout || !clock.Wait(ctx, now, catchUpEvery, nil) {
			break
		}
		said, _ = BrokerStatuses(ctx, behind) // A broker that does not respond still counts as behind.
	}
	for _, d := range behind {
		s.Unanswered = append(s.Unanswered, fmt.Sprintf("broker %d has not applied the newest changes of metadata", d.Broker))
	}
}

// addUnappliedDemotion adds a "demoted" health check for each broker whose disk is so slow that the broker has not
// yet stored the metadata record of its own demotion.
func (s *survey) addUnappliedDemotion() {
	var newest report.BrokerStatus
	for _, status := range s.Statuses {
		if status.Quorum.Applied > newest.Quorum.Applied {
			newest = status
		}
	}
	for _, m := range newest.Members {
		b, disk := s.member(m.ID), s.Statuses[int32(m.ID)].Disk
		if m.Demoted && b != nil && !b.Fenced && disk != nil && !b.Has(finding.Demoted) {
			b.Checks = append(b.Checks, healthcheck.DemotedWithStaleMetadata(m.ID, time.Duration(disk.ProbeSeconds*float64(time.Second))))
		}
	}
}
