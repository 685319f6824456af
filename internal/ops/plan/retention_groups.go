package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/position"
)

// RetentionWait holds the groups whose commits a topic's retention waits for (retention.groups), and the time limit
// of that wait. The zero value waits for no group.
type RetentionWait struct {
	Groups []string
	Ends   bool // Ends is true if retention.groups.max.ms limits the wait.
	Max    time.Duration
}

// ParseRetentionWait parses the values of retention.groups and retention.groups.max.ms.
func ParseRetentionWait(groups, maxMs string) RetentionWait {
	w := RetentionWait{Groups: config.ParseGroups(groups).Names()}
	ms, err := strconv.ParseInt(maxMs, 10, 64)
	if len(w.Groups) > 0 && err == nil && ms >= 0 && ms <= int64(math.MaxInt64/time.Millisecond) {
		w.Ends, w.Max = true, time.Duration(ms)*time.Millisecond
	}
	return w
}

// Waiting returns the groups that the topic's retention currently waits for.
func (s Settings) Waiting() RetentionWait { return s.waitingAfter(nil) }

func (s Settings) waitingAfter(changes []kadm.AlterConfig) RetentionWait {
	value := s.after(changes)
	return ParseRetentionWait(value(config.GroupsKey), value(config.GroupsMaxKey))
}

// without returns the groups of w that are not in `other`.
func (w RetentionWait) without(other RetentionWait) []string {
	return config.GroupsOf(w.Groups).Without(config.GroupsOf(other.Groups))
}

// shortenedTo returns the limits by which retention waits less under `after` than under w: removed groups, and a
// shorter maximum wait.
func (w RetentionWait) shortenedTo(after RetentionWait) (list []Limit) {
	if removed := w.without(after); len(removed) > 0 {
		list = append(list, Limit{Key: config.GroupsKey, Groups: removed})
	}
	if len(w.Groups) > 0 && after.Ends && (!w.Ends || after.Max < w.Max) {
		list = append(list, Limit{Key: config.GroupsMaxKey, Age: after.Max, Groups: after.Groups})
	}
	return list
}

// Commits holds a group's committed offsets in one topic. For a share group, these are its start offsets.
type Commits struct {
	Group   string
	Offsets map[int32]int64 // Offsets omits the partitions that have no committed offset.
	Unknown error

	progress Progress
}

// CommitsOf returns the committed offsets of each group in `topic`. It requests all offsets of the groups, because
// a request that names a partition returns the log start offset for a group in retention.groups that has not
// committed there.
func CommitsOf(ctx context.Context, adm *kadm.Client, topic string, groups []string) (list []Commits) {
	if len(groups) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	answers := progressOf(ctx, adm, groups...)
	for _, group := range groups {
		r := answers[group]
		s, err := Commits{Group: group, Offsets: map[int32]int64{}, progress: r}, r.Err
		for p, c := range r.Committed[topic] {
			if err = cmp.Or(err, c.Err); c.Err == nil && c.At >= 0 {
				s.Offsets[p] = c.At
			}
		}
		if errors.Is(err, context.DeadlineExceeded) {
			err = errNoAnswer
		}
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			s.Unknown = fmt.Errorf("the offsets of group %q: %w", group, err)
		}
		list = append(list, s)
	}
	return list
}

// isHidden reports whether the user may not describe the group.
func (s Commits) isHidden() bool { return errors.Is(s.Unknown, kerr.GroupAuthorizationFailed) }

// retainedFrom returns, for each partition, the first offset that retention keeps for a group in retention.groups.
// A group whose offsets cannot be fetched is ignored, so that the count of deleted records is too high rather than
// too low.
func (w RetentionWait) retainedFrom(ctx context.Context, adm *kadm.Client, topic string, of map[int32]span, now time.Time) (
	held map[int32]int64, unknown error) {
	held = map[int32]int64{}
	for p := range of {
		held[p] = math.MaxInt64
	}
	for _, s := range CommitsOf(ctx, adm, topic, w.Groups) {
		switch {
		case s.isHidden():
		case s.Unknown != nil:
			unknown = cmp.Or(unknown, s.Unknown)
		default:
			for p := range of {
				held[p] = min(held[p], s.Offsets[p])
			}
		}
	}
	young, err := w.withinWaitFrom(ctx, adm, topic, of, now)
	for p, offset := range young {
		held[p] = max(held[p], offset)
	}
	return held, cmp.Or(unknown, err)
}

// withinWaitFrom returns, for each partition, the first offset that is younger than retention.groups.max.ms. The
// map is empty if the wait has no limit.
func (w RetentionWait) withinWaitFrom(ctx context.Context, adm *kadm.Client, topic string, of map[int32]span, now time.Time) (
	map[int32]int64, error) {
	if ms := now.Add(-w.Max).UnixMilli(); w.Ends && ms > 0 {
		return offsetsAfter(ctx, adm, topic, ms, of)
	}
	return map[int32]int64{}, nil
}

// TrimImpact describes the records that a DeleteRecords request would delete although a group in retention.groups
// has not committed past them.
type TrimImpact struct {
	Unread  []Unread // Unread lists the groups that have not committed all of the deleted records.
	Unasked []string // Unasked lists the groups whose offsets could not be fetched.
	Unknown error    // Unknown is the first error from fetching the offsets.
}

// String describes the records that a trim would delete before the groups in retention.groups have committed
// them. It returns "" if there are none.
func (x TrimImpact) String() string {
	var parts []string
	for _, u := range x.Unread {
		parts = append(parts, fmt.Sprintf("group %s has not committed about %d of these records", display.Clean(u.Group), u.Records))
	}
	if len(x.Unasked) > 0 {
		parts = append(parts, fmt.Sprintf("%s may not have read them (%v)", GroupsText(x.Unasked), x.Unknown))
	}
	return strings.Join(parts, "; ")
}

// impactOfTrim counts, for each group in w, the uncommitted records that deleting the offsets from `starts` up to
// `targets` would remove.
func (w RetentionWait) impactOfTrim(ctx context.Context, adm *kadm.Client, topic string, starts, targets map[int32]int64) (x TrimImpact) {
	for _, s := range CommitsOf(ctx, adm, topic, w.Groups) {
		if s.Unknown != nil {
			x.Unasked, x.Unknown = append(x.Unasked, s.Group), cmp.Or(x.Unknown, s.Unknown)
			continue
		}
		var records int64
		for p, to := range targets {
			records += s.progress.unread(topic, p, span{starts[p], to}, s.Offsets[p])
		}
		if records > 0 {
			x.Unread = append(x.Unread, Unread{Group: s.Group, Records: records, Most: records})
		}
	}
	return x
}

// missingGroups returns the names for which no group exists. It returns nil unless every coordinator has responded.
func missingGroups(ctx context.Context, cl *kgo.Client, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	groups, err := listGroups(ctx, cl)
	if err != nil {
		return nil // `cluster health` warns of a nonexistent group later.
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, exists := groups.ByName[name]; return exists })
}

// GroupsText formats group ids as "group a" or "groups a, b".
func GroupsText(names []string) string {
	if len(names) == 1 {
		return "group " + display.Clean(names[0])
	}
	return "groups " + display.Clean(strings.Join(names, ", "))
}
