package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// TrimRequest says which of a topic's oldest records to delete. Without Offset and Time, these are all records.
type TrimRequest struct {
	Topic      string
	Partitions []int32    // Partitions is empty for all partitions.
	Offset     *int64     // Offset is the first offset to keep.
	Time       *time.Time // Time keeps the first record at or after that time, and all later records.
	Force      bool       // Force also deletes the records that groups in retention.groups have not committed.
}

// TrimStep is the part of a trim in one partition. It deletes the offsets from Start up to Target, or nothing if Target
// is not after Start.
type TrimStep struct {
	Partition     int32
	Start, Target int64
	// StopsAtTransaction is true if Target was lowered to the first offset of an open transaction.
	StopsAtTransaction bool
}

// Records returns the number of offsets that the step deletes.
func (s TrimStep) Records() int64 { return max(0, s.Target-s.Start) }

// Trim is the plan for deleting the oldest records of a topic.
type Trim struct {
	Gaps
	Topic   string
	ID      kadm.TopicID
	Steps   []TrimStep
	Records int64
	AtMost  bool // AtMost is true if Records is an upper bound, because the topic is compacted.
	Waiting RetentionWait
	Impact  TrimImpact
	Unread  []Unread // Unread lists all groups that have not read the records.
	Streams []StreamsUse
	// Refusal is set if the brokers would refuse some partitions because of retention.groups. No partition is trimmed then.
	Refusal       error
	LikelyRefusal error // LikelyRefusal is set for an internal topic.
	Denied        error // Denied is set if the user lacks DELETE on the topic.

	conn  *ops.Conn
	force bool
}

// ErrNoTrim means that a topic's cleanup policy does not allow a trim.
var ErrNoTrim = errors.New("cannot be trimmed")

// TrimTopic works out which records a trim would delete. It deletes nothing. A trim never goes beyond the first offset of
// an open transaction.
func TrimTopic(ctx context.Context, conn *ops.Conn, q TrimRequest) (Trim, error) {
	// The id is read before the offsets, so that the offsets of a deleted topic are never applied to its successor.
	details, err := describeTopics(ctx, conn, q.Topic)
	if err = cmp.Or(err, details[q.Topic].Err); err != nil {
		return Trim{}, position.InPartition(q.Topic, -1, err)
	}
	adm, topic := kadm.NewClient(conn.Client), details[q.Topic]
	steps, err := q.steps(ctx, conn.Client, topic)
	if err != nil {
		return Trim{}, err
	}
	t := Trim{Topic: q.Topic, ID: topic.ID, Steps: steps, LikelyRefusal: refuseInternal(topic, "trimmed"), conn: conn, force: q.Force}
	if conn.Secret.IsZero() && lacksOnTopic(topic, kadm.OpDelete) {
		t.Denied = fmt.Errorf("this user lacks DELETE on topic %s: %w", q.Topic, kerr.TopicAuthorizationFailed)
	}
	settings := t.readSettings(ctx, conn, topic)[q.Topic] // If they cannot be read, the brokers still enforce them.
	if settings.Values[PolicyKey] == "compact" {
		why := trimNeedsDelete
		if kafka.IsInternalTopic(q.Topic) {
			why = "the brokers keep their own state there, and compaction removes what is outdated"
		}
		return Trim{}, fmt.Errorf("%s %w: %s", display.Clean(q.Topic), ErrNoTrim, why)
	}
	if settings.IsRemoved(PolicyKey) && !strings.Contains(settings.Values[PolicyKey], "delete") {
		return Trim{}, fmt.Errorf("%s %w: its cleanup.policy was removed, and still keeps all records. To end that, run `%s`",
			display.Clean(q.Topic), ErrNoTrim, shell.Holdfast("topic alter", q.Topic).With("--set", PolicyKey+"=delete"))
	}
	t.AtMost, t.Waiting = settings.IsCompacted(), settings.Waiting()
	from, to, lost := map[int32]int64{}, map[int32]int64{}, map[int32]loss{}
	for _, s := range steps {
		if s.Records() > 0 {
			t.Records += s.Records()
			from[s.Partition], to[s.Partition], lost[s.Partition] = s.Start, s.Target, certainLoss(span{s.Start, s.Target})
		}
	}
	if t.Records == 0 {
		return t, nil
	}
	t.Impact = t.Waiting.impactOfTrim(ctx, adm, q.Topic, from, to)
	if len(t.Impact.Unread) > 0 && !t.Waiting.Ends && !q.Force {
		t.Refusal = failure.WithFix(fmt.Errorf("cannot trim: %s", t.ImpactText()), "Nothing was deleted. %s", trimPastGroups)
	}
	found := unreadIn(ctx, conn.Client, topicLoss{q.Topic, lost, t.Waiting.Groups})
	t.Unread = found.byTopic[q.Topic]
	found.addGapsTo(&t.Gaps)
	t.addUnlistedGroups(permissionsOf(ctx, conn))
	streams := findStreamsGroups(ctx, conn, []string{q.Topic}, nil)
	t.Streams, t.Unchecked = streams.byTopic[q.Topic], append(t.Unchecked, streams.unchecked...)
	return t, nil
}

// steps returns the step of each requested partition, in the order of the partitions. The others need no leader, because a
// trim must be able to free disk space while brokers are down.
func (q TrimRequest) steps(ctx context.Context, cl *kgo.Client, topic kadm.TopicDetail) (steps []TrimStep, err error) {
	if err := CheckPartitions(q.Topic, len(topic.Partitions), q.Partitions); err != nil {
		return nil, err
	}
	partitions := slices.DeleteFunc(leaders.PartitionsOf(topic), func(p leaders.Partition) bool {
		return len(q.Partitions) > 0 && !slices.Contains(q.Partitions, p.Number)
	})
	timestamps := []int64{leaders.Start, leaders.End}
	if q.Time != nil {
		timestamps = append(timestamps, max(0, q.Time.UnixMilli()))
	}
	// The last stable offsets come last, so that records written meanwhile are not mistaken for an open transaction.
	reader := leaders.Reader{Client: cl, ListTimeout: ops.RequestTimeout}
	listed := reader.ListOffsets(ctx, partitions, append(timestamps, leaders.Stable)...)
	for _, p := range slices.Sorted(maps.Keys(listed[0][q.Topic])) {
		at := make([]int64, len(listed))
		for i := range listed {
			if at[i], err = offsetOf(listed[i], q.Topic, p); err != nil {
				return nil, err
			}
		}
		start, end, stable := at[0], at[1], at[len(at)-1]
		step := TrimStep{Partition: p, Start: start, Target: end}
		if q.Time != nil && at[2] >= 0 { // Otherwise every record before `end` is older.
			step.Target = at[2]
		}
		if step, err = q.limit(step, end, stable); err != nil {
			return nil, err
		}
		steps = append(steps, step)
	}
	return steps, nil
}

// limit keeps a step's target at or below the partition's last stable offset. It refuses an explicit offset beyond that.
func (q TrimRequest) limit(s TrimStep, end, stable int64) (TrimStep, error) {
	switch {
	case q.Offset == nil:
		s.Target, s.StopsAtTransaction = min(s.Target, stable), stable < s.Target
	case *q.Offset > end:
		return s, failure.Usagef("-o %d: partition %d ends at offset %d", *q.Offset, s.Partition, end)
	case *q.Offset > stable:
		return s, failure.WithFix(fmt.Errorf("-o %d: an open transaction begins at offset %d of partition %d", *q.Offset, stable,
			s.Partition), "Nothing was deleted. Trim up to there, or wait; `holdfast txn list` names it.")
	default:
		s.Target = *q.Offset
	}
	return s, nil
}

// offsets returns the offsets for the DeleteRecords request. They include partitions that already start at their target,
// because an earlier trim may have reached only the leader.
func (t Trim) offsets() kadm.Offsets {
	offsets := kadm.Offsets{}
	for _, s := range t.Steps {
		if s.Target > 0 {
			offsets.AddOffset(t.Topic, s.Partition, s.Target, -1)
		}
	}
	return offsets
}

// IsEmpty reports whether Apply has no request to send.
func (t Trim) IsEmpty() bool { return len(t.offsets()) == 0 }

// ImpactText says which groups in retention.groups have not read the records. It returns "" if all have.
func (t Trim) ImpactText() string {
	if text := t.Impact.String(); text != "" {
		return fmt.Sprintf("%s keeps records until they are read (retention.groups): %s", display.Clean(t.Topic), text)
	}
	return ""
}

// Kinds returns the kinds of loss that the trim causes.
func (t Trim) Kinds() []Kind {
	kinds := append(unreadKinds(t.Unread), Kind{Basis, t.ID.String()})
	if t.Records > 0 {
		kinds = append(kinds, Kind{What: ExistingRecords})
	}
	return kinds
}
