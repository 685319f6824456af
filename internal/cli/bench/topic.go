package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
	"holdfast/internal/trial/benchload"
)

// topic is the topic that a benchmark run writes to.
type topic struct {
	app      *app
	adm      *kadm.Client
	name     string
	id       kadm.TopicID // id is the id of the topic if this run created it. It is zero if the cluster reports no topic ids.
	replicas int
	ends     map[int32]int64 // ends holds each partition's end offset before the run.
}

// create creates the topic. Ctrl-C does not cancel the request, because only the response shows whether there is a
// topic to delete afterwards.
func (t *topic) create(ctx context.Context) error {
	a := t.app
	began := a.Streams.Clock.Now().UTC().Format("20060102-150405")
	t.name = cmp.Or(a.topic.New, fmt.Sprintf("holdfast-bench-%s-%06x", began, rand.IntN(1<<24)))
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ops.RequestTimeout)
	defer cancel()
	m, err := t.adm.BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	if a.replicas == 0 && len(m.Brokers) == 2 {
		a.Talk("warning: only two brokers are running, so each partition gets two replicas; -r chooses")
	}
	answer, err := t.adm.CreateTopic(ctx, a.partitions, cmp.Or(a.replicas, int16(min(3, len(m.Brokers)))), a.topicSettings(), t.name)
	switch {
	case errors.Is(err, kerr.TopicAlreadyExists):
		return failure.WithFix(fmt.Errorf("topic %s exists already, and bench writes only to a topic of its own", t.name),
			"Choose another name. If its consumers may get test records: `%s`.",
			shell.Holdfast("bench").With("--existing-topic", t.name).With(a.ClusterFlags()...))
	case answer.Err != nil && !errors.Is(err, kerr.RequestTimedOut):
		return a.ExplainTestTopic(answer, "create,write,read,delete,describe-configs", cmp.Or(a.topic.New, "holdfast-bench-*"))
	case err != nil:
		return failure.WithFix(fmt.Errorf("create topic %s: %w", t.name, err),
			"It may have been created all the same. If it is new and empty, `%s` removes it.", t.deleteCommand())
	}
	t.id = answer.ID
	return nil
}

// topicSettings returns the configs of the new topic. The default retention limits the disk space that a long or
// killed run leaves in use. Durability settings are left at the cluster's defaults.
func (a *app) topicSettings() map[string]*string {
	settings := map[string]*string{"cleanup.policy": new("delete"), "retention.bytes": new("1073741824"), "retention.ms": new("3600000")}
	return a.topic.SettingsOver(settings)
}

// awaitLeaders waits until every partition's leader responds, so that leader elections do not distort the
// measurement.
func (t *topic) awaitLeaders(ctx context.Context) error {
	waiting, cancel := clock.Within(ctx, t.app.Streams.Clock, t.app.plan.Wait)
	defer cancel()
	for {
		err := t.fetchEndOffsets(waiting)
		_, refused := errors.AsType[*kadm.AuthError](err)
		switch {
		case ctx.Err() != nil:
			t.app.Talk("interrupted before the first record")
			return command.Exit(command.ExitUnknown)
		case err == nil:
			return nil
		case refused || t.app.topic.Existing != "" && errors.Is(err, kerr.UnknownTopicOrPartition):
			return fmt.Errorf("topic %s: %w", t.name, err)
		case !clock.Wait(waiting, t.app.Streams.Clock, ops.HealthEvery, nil) && ctx.Err() == nil:
			return failure.WithFix(fmt.Errorf("the leaders of topic %s have not answered within %s: %w", t.name, t.app.plan.Wait, err),
				"Every broker must be reachable from here, at the address that it advertises. --wait gives them more time.")
		}
	}
}

func (t *topic) fetchEndOffsets(ctx context.Context) error {
	m, err := t.adm.Metadata(ctx, t.name)
	about := m.Topics[t.name]
	if err := cmp.Or(err, about.Err); err != nil {
		return err
	}
	ends, err := t.adm.ListEndOffsets(ctx, t.name)
	if err := cmp.Or(err, ends.Error()); err != nil {
		return err
	}
	t.replicas, t.ends = ops.ReassignmentsIn(ctx, t.app.Client, about).ReplicationFactor(about), map[int32]int64{}
	for partition, end := range ends[t.name] {
		t.ends[partition] = end.Offset
	}
	if len(t.ends) == 0 || len(t.ends) < len(about.Partitions) {
		return kerr.LeaderNotAvailable
	}
	return nil
}

// settings fetches the topic configs that decide what an acknowledgement guarantees. The map is empty if the
// cluster does not report them.
func (t *topic) settings(ctx context.Context) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, ops.DialTimeout)
	defer cancel()
	values := map[string]string{}
	for _, said := range ops.TopicSettings(ctx, t.app.Client, []string{t.name}, benchload.GuaranteeKeys...) {
		for _, c := range said.Configs {
			values[c.Key] = c.MaybeValue()
		}
	}
	return values
}

// cleanUp deletes the topic that this run created, unless --keep was given. Ctrl-C does not cancel the deletion.
func (t *topic) cleanUp(ctx context.Context) error {
	if t.app.keep {
		t.app.Talk("to clean up: %s", t.deleteCommand())
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ops.RequestTimeout)
	defer cancel()
	if err := t.remove(ctx); err != nil {
		return failure.WithFix(fmt.Errorf("delete topic %s, which bench has created: %w", t.name, err), "`%s` removes it.",
			t.deleteCommand())
	}
	t.app.Talk("deleted topic %s", display.Clean(t.name))
	return nil
}

// remove deletes the topic by its id, if known, because another topic may have taken its name during the run.
func (t *topic) remove(ctx context.Context) error {
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: t.id}}
	if t.id == (kadm.TopicID{}) {
		request.Topics[0].Topic, request.TopicNames = &t.name, []string{t.name}
	}
	ops.DeletePermanently(request)
	answer, err := request.RequestWith(ctx, t.app.Client)
	if err != nil {
		return err
	}
	if len(answer.Topics) != 1 {
		return fmt.Errorf("the broker has answered for %d topics", len(answer.Topics))
	}
	err = kerr.ErrorForCode(answer.Topics[0].ErrorCode)
	if err == nil || errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return errors.New(display.Detailed(err, display.Deref(answer.Topics[0].ErrorMessage)))
}

// deleteCommand returns the command line with which the user can delete the topic.
func (t *topic) deleteCommand() fmt.Stringer {
	return shell.Program(t.app.Called(), "topic delete", t.name).With("--now").With(t.app.ClusterFlags()...)
}
