package account

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/ops/lag"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/report"
)

// Source queries a cluster for the data of a topic's Account.
type Source struct {
	Conn *ops.Conn
	// Broker receives the requests that describe the topic. If those fail, no report can be built.
	Broker kmsg.Requestor
	// Standby fetches the mirror links of the standby cluster. It is nil if the user has named no standby.
	Standby func(context.Context) (mirrorcall.Links, error)
	// Operator opens a connection that is authenticated with the broker secret, for a user who may not see restore
	// points. It is nil if the secret is not available.
	Operator func(context.Context) (*ops.Conn, error)
	// Timeout limits all requests except the final one for the partitions' offsets, which is limited by
	// ops.TimeoutOverhead.
	Timeout time.Duration
}

// topic identifies the topic of a report.
type topic struct {
	name, cluster string
	id            kafka.TopicID
	partitions    int
	// seesCluster is true if the user has DESCRIBE permission on the cluster. Cluster-wide requests are skipped
	// otherwise, because their denials would fill the audit log.
	seesCluster bool
}

var errNoPermission = errors.New("that needs the DESCRIBE permission on the cluster")

// queryResult holds the value or the error of one request.
type queryResult[T any] struct {
	value T
	err   error
}

func (a *queryResult[T]) set(value T, err error) {
	if a.value, a.err = value, err; errors.Is(err, context.DeadlineExceeded) {
		a.err = errors.New("no answer in time")
	}
}

// Of builds the Account of the named topic. It fails only if the topic cannot be described or ctx ends. Other
// failures appear in the Account as unknown figures.
func (s Source) Of(ctx context.Context, name string) (Account, error) {
	short, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	t, err := s.describe(short, name)
	if err != nil {
		return Account{}, fmt.Errorf("describe topic %q: %w", name, err)
	}
	var (
		drops   = queryResult[drop.Report]{err: errNoPermission}
		ledger  = queryResult[[]report.Incident]{err: errNoPermission}
		archive = queryResult[backup]{err: errNoPermission}
		own     = queryResult[mirrorcall.Links]{err: errNoPermission}
		standby queryResult[mirrorcall.Links]
		groups  []Stage
		all     fanout.Group
	)
	if t.seesCluster {
		all.Go(func() { drops.set(ops.Producers(short, s.Conn, drop.Filter{Topic: &name})) })
		all.Go(func() { ledger.set(s.fetchLedger(short)) })
		all.Go(func() { archive.set(s.fetchBackup(short, t)) })
		all.Go(func() { own.set(ops.Mirrors(short, s.Conn, "")) })
	}
	if s.Standby != nil {
		all.Go(func() { standby.set(s.Standby(short)) })
	}
	all.Go(func() { groups = s.fetchGroups(short, t) })
	all.Wait()
	// Fetch the end offsets last. A backup or mirror that is still ahead of them must then hold records that the
	// topic has lost.
	log := s.lags().OffsetRanges(ctx, name, t.partitions)
	stages := append(producerStages(name, drops), logStage(name, log, ledger), backupStage(log, archive))
	mirror, isMirror := mirrorStage(t, own.value)
	if isMirror {
		stages = append(stages, mirror)
	}
	if s.Standby != nil {
		stages = append(stages, standbyStage(t, log, standby))
	} else if !isMirror {
		stages = append(stages, unnamedStandby(name))
	}
	if own.err != nil && !errors.Is(own.err, ops.ErrNoSuchReport) {
		stages[len(stages)-1].noteUnknown("whether this topic is a mirror itself: %v", own.err)
	}
	return Account{Topic: name, Stages: append(stages, groups...)}, ctx.Err()
}

func (s Source) lags() lag.Source { return lag.Source{Conn: s.Conn, Timeout: ops.TimeoutOverhead} }

func (s Source) describe(ctx context.Context, name string) (topic, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics, q.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &name}}, false
	m, err := q.RequestWith(ctx, s.Broker)
	if err != nil {
		return topic{}, err
	}
	if len(m.Topics) != 1 {
		return topic{}, fmt.Errorf("the broker names %d topics", len(m.Topics))
	}
	if err := kerr.ErrorForCode(m.Topics[0].ErrorCode); err != nil {
		return topic{}, err
	}
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	cluster, err := request.RequestWith(ctx, s.Broker)
	if err != nil {
		return topic{}, err
	}
	return topic{name: name, cluster: display.Deref(m.ClusterID), id: m.Topics[0].TopicID, partitions: len(m.Topics[0].Partitions),
			seesCluster: slices.Contains(kadm.DecodeACLOperations(cluster.ClusterAuthorizedOperations), kadm.OpDescribe)},
		kerr.ErrorForCode(cluster.ErrorCode)
}
