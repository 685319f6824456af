package ops

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/partitionstate"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// SurveyStop collects the cluster state needed to decide whether the nodes in `stopping`, and those in the `racks`, can be
// stopped safely.
func (a *Conn) SurveyStop(ctx context.Context, adm *kadm.Client, stopping []kafka.BrokerID, racks ...string) (*healthcheck.Cluster, error) {
	s, _, err := a.Survey(ctx, adm)
	if err != nil {
		return nil, err
	}
	s.AddReplicas(ctx, s.WithRacks(stopping, racks))
	// Failures are ignored, because deleted topics never block a stop.
	deleted, _ := ReplicaStatuses(ctx, s.endpoints, []string{report.DeletedTopics})
	reports := partitionstate.NewReports(deleted, nil)
	for _, p := range s.merged(reports, reports.Unlisted(nil)) {
		if p.Topic, _, p.Deleted = strings.Cut(p.Topic, report.DeletedTopics); p.Deleted {
			s.Partitions = append(s.Partitions, p)
		}
	}
	return &s.Cluster, ctx.Err()
}

// AddReplicas adds the state of each broker's replicas and peer links to the survey. The nodes in `stopping` need
// not respond.
func (s *survey) AddReplicas(ctx context.Context, stopping []kafka.BrokerID) {
	s.recheckLinks(ctx, stopping)
	replicas, silent := ReplicaStatuses(ctx, s.endpoints, nil)
	s.noteSilent(silent, stopping)
	reports := partitionstate.NewReports(replicas, nil)
	s.Partitions = s.merged(reports, append(s.Partitions, reports.Unlisted(s.Partitions)...))
}

// addLeaderReports adds what the metadata does not show, such as whether a leader refuses writes. If `hidden` is true,
// it also adds the partitions that are missing from the metadata.
func (s *survey) addLeaderReports(ctx context.Context, route report.Route[report.PartitionStatuses], hidden bool) {
	replicas, silent := replicasByBroker(ReadEach(ctx, s.endpoints, route))
	reports := partitionstate.NewReports(replicas, nil)
	if hidden {
		reports.MayOmit = true // A topic is being created, or the route returns only some partitions.
		s.noteSilent(silent, nil)
		s.Partitions = append(s.Partitions, reports.Unlisted(s.Partitions)...)
	}
	s.Partitions = s.merged(reports, s.Partitions)
}

// noteSilent adds the brokers that have reported their status, but not their replicas, to s.Unanswered.
func (s *survey) noteSilent(silent map[int32]error, stopping []kafka.BrokerID) {
	for _, b := range s.Brokers {
		if why := silent[int32(b.ID)]; why != nil && b.Counts() && !slices.Contains(stopping, b.ID) {
			s.Unanswered = append(s.Unanswered, fmt.Sprintf("broker %d has not reported the state of its replicas: %s", b.ID, why))
		}
	}
}

// recheckLinks makes the nodes that are not stopping probe their peer links immediately. An idle peer link may not
// have been probed for a long time.
func (s *survey) recheckLinks(ctx context.Context, stopping []kafka.BrokerID) {
	staying := slices.DeleteFunc(slices.Clone(s.endpoints), func(d Door) bool {
		_, answered := s.Statuses[d.Broker]
		return !answered || slices.Contains(stopping, kafka.BrokerID(d.Broker))
	})
	for _, r := range ReadEach(ctx, staying, report.RecheckRoute) {
		err := cmp.Or(r.Err, checkSender(r.From.Broker, r.Value.Broker))
		switch b := s.member(kafka.BrokerID(r.From.Broker)); {
		case b == nil || b.Fenced:
		case err == nil:
			b.BrokerLinks = r.Value.Printable().BrokerLinks
		default:
			s.Unanswered = append(s.Unanswered, fmt.Sprintf("broker %d has not reported the state of its links: %v", b.ID, err))
		}
	}
}

// merged merges the reports into `list`, and sorts it. Which brokers are down or silent is left to s.Brokers.
func (s *survey) merged(reports partitionstate.Reports, list []healthcheck.Partition) []healthcheck.Partition {
	for _, b := range s.Brokers {
		if b.LacksListener {
			reports.LacksListener = append(reports.LacksListener, b.ID)
		}
	}
	for i := range list {
		p := reports.Merge(list[i], nil, false)
		// An operator's reassignment counts as unhealthy, because scripts wait for it with `cluster health --wait`.
		if p.Lead != nil && p.Lead.Planned && !p.ReplicasChanged {
			p.Arriving = p.Lead.Arriving
		}
		list[i], s.ReplicasChanged = p.Partition, s.ReplicasChanged || p.ReplicasChanged
	}
	slices.SortFunc(list, func(p, q healthcheck.Partition) int {
		return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
	})
	return list
}
