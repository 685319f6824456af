package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/units"
)

// groupOptions make the client a member that commits nothing by itself, and that
// keeps its partitions from a poll until what was polled is written and
// committed: another member then begins behind what is on stdout.
//
// A committed offset that retention has overtaken goes on at the first record
// that is there, never at the end: that would skip records nobody has seen.
func (c *consuming) groupOptions(client ops.ClientConfig, topics []string, first position.Point) []kgo.Opt {
	opts := []kgo.Opt{
		kgo.ConsumerGroup(c.o.group), kgo.ConsumeTopics(topics...), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.ConsumeStartOffset(first.Offset()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
			if len(lost) > 0 { // it is called again at each attempt to join
				c.app.Talk("the group continued without this member; records that were not committed are read again")
			}
		}),
	}
	if client.Instance != "" {
		opts = append(opts, kgo.InstanceID(client.Instance))
	}
	if client.ConsumerProtocol {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	if client.SessionTimeout > 0 {
		opts = append(opts, kgo.SessionTimeout(client.SessionTimeout),
			kgo.HeartbeatInterval(max(client.SessionTimeout/10, time.Millisecond)))
	}
	return opts
}

// tellUnused names settings of groups that do nothing in this run. They are no error: a profile may hold them for other runs.
func (c *consuming) tellUnused(client ops.ClientConfig) {
	if client.Rack != "" && c.o.shareGroup != "" {
		c.app.Talk("client.rack has no effect with --share-group: its members read from the leaders")
	}
	switch {
	case !client.ConsumerProtocol:
	case c.o.group == "":
		c.app.Talk("group.protocol=consumer has no effect without --group")
	case client.SessionTimeout > 0:
		c.app.Talk("session.timeout.ms has no effect with group.protocol=consumer: the broker decides; see `holdfast group config`")
	}
}

const (
	epochAway = -2              // a static member leaves, and its partitions wait for its next run
	leaveMax  = 5 * time.Second // also after Ctrl-C
)

// leaveForRestart frees the instance id of a static member of the consumer protocol. The client's own
// request lacks that id and is refused, and the next run could not join until the session has ended.
func (c *consuming) leaveForRestart(ctx context.Context, cl *kgo.Client, client ops.ClientConfig) {
	member, _ := cl.GroupMetadata()
	if member == "" || client.Instance == "" || !client.ConsumerProtocol {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveMax)
	defer cancel()
	cl.AllowRebalance()
	err := cl.LeaveGroupContext(ctx) // this also ends the heartbeats, which would join again
	if errors.Is(err, kerr.InvalidRequest) {
		q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Group, q.MemberID, q.MemberEpoch, q.InstanceID = c.o.group, member, epochAway, &client.Instance
		var answer *kmsg.ConsumerGroupHeartbeatResponse
		if answer, err = q.RequestWith(ctx, cl); err == nil {
			err = kerr.ErrorForCode(answer.ErrorCode)
		}
	}
	if err != nil && transient(err) { // a refusal means that this run is no member
		c.app.Talk("leaving the group is not confirmed (%v): the instance id may be taken until its session ends", err)
	}
}

// reworded is an error with another text.
type reworded struct {
	error
	text string
}

func (e reworded) Error() string { return e.text }
func (e reworded) Unwrap() error { return e.error }

// inBrokersWords drops the client's description of an error code where the broker's own message follows it.
func inBrokersWords(err error) error {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return err
	}
	return reworded{err, strings.Replace(err.Error(), code.Description+": ", "", 1)}
}

// commitMax bounds one try of a commit, and the last one, which Ctrl-C does not end:
// what is on stdout should not come again.
const commitMax = 30 * time.Second

// outlived are errors of a commit that came too late: the records are read again
// by whoever has the partitions now, which loses nothing.
var outlived = []error{kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.RebalanceInProgress,
	kerr.FencedMemberEpoch, kerr.StaleMemberEpoch}

// passes reports an error that ends the session of a member and not its reading:
// the client joins the group anew by itself. The broker was away, or the group
// went on without the member.
func (c *consuming) passes(err error) bool {
	var session *kgo.ErrGroupSession
	return errors.As(err, &session) && (transient(session.Err) || outlives(session.Err))
}

// transient reports an error that is worth another try: the broker did not answer,
// or it asks for one.
func transient(err error) bool {
	var code *kerr.Error
	return !errors.As(err, &code) || code.Retriable
}

func outlives(err error) bool {
	return slices.ContainsFunc(outlived, func(e error) bool { return errors.Is(err, e) })
}

// upTo is what to commit when only the first records were printed. A partition with others gets the place in front of
// them: without any commit, -o end would begin behind them the next time.
func upTo(records []*kgo.Record, printed int) []*kgo.Record {
	type partition struct {
		topic  string
		number int32
	}
	done, held := records[:printed:printed], map[partition]bool{}
	for _, r := range records[printed:] {
		if p := (partition{r.Topic, r.Partition}); !held[p] {
			held[p] = true
			done = append(done, &kgo.Record{Topic: r.Topic, Partition: r.Partition, LeaderEpoch: r.LeaderEpoch, Offset: r.Offset - 1})
		}
	}
	return done
}

// commit commits what was printed and lets the group go on.
func (c *consuming) commit(ctx context.Context, cl *kgo.Client, records []*kgo.Record) error {
	defer cl.AllowRebalance()
	if len(records) == 0 {
		return nil
	}
	err := c.tryToCommit(ctx, cl, records)
	for err != nil && !outlives(err) && transient(err) && ctx.Err() == nil {
		c.pause(ctx)
		err = c.tryToCommit(ctx, cl, records)
	}
	switch {
	case err == nil:
		return nil
	case outlives(err):
		c.app.Talk("%s printed but could not be committed, and will be read again: the group continued without this member (%v)",
			units.PluralAs(len(records), "record was", "records were"), err)
		return nil
	}
	return fmt.Errorf("commit %s for group %s (what is not committed will be read again): %w",
		units.Plural(len(records), "printed record"), c.o.group, err)
}

// tryToCommit goes on for commitMax, also after Ctrl-C.
func (c *consuming) tryToCommit(ctx context.Context, cl *kgo.Client, records []*kgo.Record) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitMax)
	defer cancel()
	return cl.CommitRecords(ctx, records...)
}

// pause lies between two tries of a commit.
func (c *consuming) pause(ctx context.Context) {
	timer := c.app.Streams.Clock.NewTimer(tick)
	defer timer.Stop()
	select {
	case <-timer.C():
	case <-ctx.Done():
	}
}
