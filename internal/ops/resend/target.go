package resend

import (
	"context"
	"errors"
	"fmt"
	"slices"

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
	partitions   int32
	limit        int // limit is the maximum size of a batch, in bytes.
	isLimitKnown bool
	obstacle     *obstacle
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
	case isGone(err):
		t.obstacle = &obstacle{TopicGone, "there is no such topic: undelete or create it"}
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		t.obstacle = &obstacle{Refused, "you may not write to its topic"}
	case err != nil:
		t.obstacle = &obstacle{Refused, err.Error()}
	case name == r.deadLetterTopic.name || name == LedgerOf(r.deadLetterTopic.name) || t.partitions == 0:
		t.obstacle = &obstacle{Refused, "no job can be from that topic"}
	case r.plan.unwritable[name] != "":
		t.obstacle = &obstacle{Mirror, "its topic is a copy: " + r.plan.unwritable[name]}
	default:
		r.findLimit(ctx, name, t)
		t.skipped, t.obstacle = r.findSkipped(ctx, name, t.partitions)
	}
	return t
}

func (r *run) findLimit(ctx context.Context, name string, t *target) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	described, err := kadm.NewClient(r.Client).DescribeTopicConfigs(ctx, name)
	if err != nil || len(described) != 1 {
		return
	}
	if limit, ok := display.NumberOf(described[0], "max.message.bytes"); ok {
		t.limit, t.isLimitKnown = int(limit), true
	}
}

// obstacleOf returns why a dead letter cannot be resent, or nil if no reason is known before sending it.
func (r *run) obstacleOf(ctx context.Context, l *deadLetter) *obstacle {
	if !l.hasBody() {
		return &obstacle{NoBody, "it has no key, value or header of the job, as with errors.deadletterqueue.copy.record.enable=false"}
	}
	t := r.targetOf(ctx, l.origin.topic)
	if t.obstacle != nil {
		return t.obstacle
	}
	if o := t.skipped[l.origin.partition%t.partitions]; o != nil {
		return o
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
