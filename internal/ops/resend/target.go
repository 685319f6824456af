package resend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/scan"
	"holdfast/internal/protocol/record"
)

const (
	// defaultBatchLimit is assumed for max.message.bytes if the user may not read that setting. The leader then
	// decides whether a batch is too large.
	defaultBatchLimit = 1 << 20
	// targetsMax limits the number of destination topics in one run.
	targetsMax = 10_000
)

// target holds what a run knows about one destination topic of dead letters.
type target struct {
	partitions    int32
	limit         int // limit is the maximum size of a batch, in bytes.
	isLimitKnown  bool
	cleanupPolicy string // cleanupPolicy is empty if the topic's settings could not be read.
	obstacle      *obstacle
	// unacknowledged holds the error of each partition that did not acknowledge a batch. No further batch is sent
	// there, because each would wait for the whole timeout again.
	unacknowledged map[int32]error
	// skipped holds an obstacle for each partition in which the group might not receive a resent record.
	skipped map[int32]*obstacle
}

func (r *run) targetOf(ctx context.Context, name string) *target {
	if t := r.targets[name]; t != nil {
		return t
	}
	if len(r.targets) >= targetsMax {
		return &target{obstacle: &obstacle{Refused, fmt.Sprintf("one run sends to at most %d topics: pick its topic", targetsMax)}}
	}
	t := &target{limit: defaultBatchLimit, unacknowledged: map[int32]error{}}
	r.targets[name] = t
	err := r.withTopic(ctx, name, func(_ context.Context, found *scan.Topic) error {
		t.partitions = int32(len(found.Partitions))
		if !slices.Contains(found.AuthorizedOperations, kadm.OpWrite) {
			return kerr.TopicAuthorizationFailed
		}
		return nil
	})
	switch {
	case isGone(err) && r.plan.To != "":
		t.obstacle = &obstacle{TopicGone, "the topic of --to does not exist: create it"}
	case isGone(err):
		t.obstacle = &obstacle{TopicGone, "there is no such topic: undelete or create it"}
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		t.obstacle = &obstacle{Refused, "you may not write to topic " + name}
	case err != nil:
		t.obstacle = &obstacle{Refused, err.Error()}
	case r.plan.To != "" && (name == r.deadLetterTopic.name || name == LedgerOf(r.deadLetterTopic.name)):
		t.obstacle = &obstacle{Refused, "--to names the dead letter topic or its tracking topic: name a retry topic"}
	case name == r.deadLetterTopic.name || name == LedgerOf(r.deadLetterTopic.name) || t.partitions == 0:
		t.obstacle = &obstacle{Refused, "no job can be from that topic"}
	case r.plan.unwritable[name] != "":
		t.obstacle = &obstacle{Mirror, "its topic is a copy: " + r.plan.unwritable[name]}
	default:
		r.findSettings(ctx, name, t)
		t.skipped, t.obstacle = r.findSkipped(ctx, name, t.partitions)
	}
	return t
}

func (r *run) findSettings(ctx context.Context, name string, t *target) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	described, err := kadm.NewClient(r.Client).DescribeTopicConfigs(ctx, name)
	if err != nil || len(described) != 1 {
		return
	}
	for _, c := range described[0].Configs {
		if c.Key == "cleanup.policy" {
			t.cleanupPolicy = c.MaybeValue()
		}
	}
	if limit, ok := display.NumberOf(described[0], "max.message.bytes"); ok {
		t.limit, t.isLimitKnown = int(limit), true
	}
}

// compactionObstacle returns an obstacle if the job of a dead letter could replace a newer value of its key in the
// destination topic. Looking for a newer value would not be enough, because compaction also removes tombstones.
func (t *target) compactionObstacle(l *deadLetter) *obstacle {
	const fix = ": send it to a retry topic with --to, or use --force"
	switch {
	case strings.Contains(t.cleanupPolicy, "compact"):
		return &obstacle{Compacted, "the topic is compacted, so the job would replace any newer value or deletion of its key" + fix}
	case t.cleanupPolicy == "" && l.original.Key != nil:
		return &obstacle{Compacted, "the topic may be compacted, so that the job would replace a newer value of its key: " +
			"get the DescribeConfigs permission on the topic and try again, or use --force"}
	}
	return nil
}

// obstacleOf returns why a dead letter cannot be resent, or nil if no reason is known before sending it.
func (r *run) obstacleOf(ctx context.Context, l *deadLetter) *obstacle {
	if !l.hasBody() {
		return &obstacle{NoBody, "it has no key, value or header of the job, as with errors.deadletterqueue.copy.record.enable=false"}
	}
	t := r.targetOf(ctx, r.destination(l))
	if t.obstacle != nil {
		return t.obstacle
	}
	if o := t.skipped[l.origin.partition%t.partitions]; o != nil {
		return o
	}
	if !r.plan.force {
		if o := cmp.Or(t.compactionObstacle(l), r.transactionObstacle(ctx, l)); o != nil {
			return o
		}
	}
	if !t.isLimitKnown || record.HeaderSize+l.size() <= t.limit {
		return nil
	}
	switch batch, err := buildBatch([]*deadLetter{l}, record.Producer{}, r.Clock.Now(), t.limit); {
	case err != nil:
		return &obstacle{TooLarge, err.Error()}
	case len(batch) > t.limit:
		return &obstacle{TooLarge, fmt.Sprintf("it takes %d bytes when compressed: raise the topic's max.message.bytes from %d",
			len(batch), t.limit)}
	}
	return nil
}
