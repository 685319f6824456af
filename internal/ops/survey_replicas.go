package ops

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// SurveyStop collects the cluster state needed to decide whether the nodes in `stopping` can be stopped safely.
func (a *Conn) SurveyStop(ctx context.Context, adm *kadm.Client, stopping []kafka.BrokerID) (*healthcheck.Cluster, error) {
	s, _, err := a.Survey(ctx, adm)
	if err != nil {
		return nil, err
	}
	s.AddReplicas(ctx, stopping)
	// Failures are ignored, because deleted topics never block a stop.
	deleted, _ := ReplicaStatuses(ctx, s.endpoints, []string{report.DeletedTopics})
	s.Partitions = append(s.Partitions, deletedPartitions(deleted)...)
	return &s.Cluster, ctx.Err()
}

// AddReplicas adds the state of each broker's replicas and peer links to the survey. The nodes in `stopping` need
// not respond.
func (s *survey) AddReplicas(ctx context.Context, stopping []kafka.BrokerID) {
	s.recheckLinks(ctx, stopping)
	replicas, silent := ReplicaStatuses(ctx, s.endpoints, nil)
	for _, b := range s.Brokers {
		if why := silent[int32(b.ID)]; why != nil && b.Silent == nil && !b.Fenced && !slices.Contains(stopping, b.ID) {
			s.Unanswered = append(s.Unanswered, fmt.Sprintf("broker %d has not reported the state of its replicas: %s", b.ID, why))
		}
	}
	s.Partitions = withReplicas(s.Partitions, replicas)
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

// withReplicas merges the brokers' replica reports into the partitions `listed`. The result also includes
// partitions that the user may not see in the metadata.
func withReplicas(listed []healthcheck.Partition, reported map[int32][]report.PartitionStatus) []healthcheck.Partition {
	type replica struct {
		kafka.TopicPartition
		broker kafka.BrokerID
	}
	faults := map[replica]string{}
	all := map[kafka.TopicPartition]healthcheck.Partition{}
	for _, p := range listed {
		all[p.TopicPartition] = p
	}
	for id, list := range reported {
		for _, x := range list {
			key := kafka.TopicPartition{Topic: display.Clean(x.Topic), Partition: x.Index}
			faults[replica{key, kafka.BrokerID(id)}] = x.Fault
			p, known := all[key]
			if !known {
				p = healthcheck.Partition{TopicPartition: key, Leader: x.Leader, Replicas: x.Replicas, ISR: x.ISR, MinISR: x.MinISR}
			}
			if x.Leading { // The leader's report is newer than the metadata, and has the min ISR in effect.
				p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(b kafka.BrokerID) bool { return !slices.Contains(x.ISR, b) })
				p.MinISR, p.Suspended = x.MinISR, x.Suspended
			}
			if slices.Equal(x.ISR, p.ISR) {
				p.Electable = x.Electable
			}
			all[key] = p
		}
	}
	list := make([]healthcheck.Partition, 0, len(all))
	for key, p := range all {
		p.States = nil
		for _, id := range p.Replicas {
			fault, open := faults[replica{key, id}]
			if _, answered := reported[int32(id)]; answered && !open {
				fault = "its log is not open"
			}
			p.States = append(p.States, healthcheck.Replica{Broker: id, InSync: slices.Contains(p.ISR, id), Fault: fault})
		}
		list = append(list, p)
	}
	slices.SortFunc(list, func(p, q healthcheck.Partition) int {
		return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
	})
	return list
}

// deletedPartitions returns the partitions of deleted topics from the brokers' replica reports. It filters them
// because an older broker may report other partitions as well.
func deletedPartitions(reported map[int32][]report.PartitionStatus) (list []healthcheck.Partition) {
	for _, p := range withReplicas(nil, reported) {
		if p.Topic, _, p.Deleted = strings.Cut(p.Topic, report.DeletedTopics); p.Deleted {
			list = append(list, p)
		}
	}
	return list
}
