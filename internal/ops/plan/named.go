package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/config"
	"holdfast/internal/ops/position"
)

// Waiting is for whom the retention of a topic waits. The zero Waiting is for nobody.
type Waiting struct {
	Groups []string
	Ends   bool // retention.groups.max.ms is set
	Max    time.Duration
}

// WaitingOf reads the values of retention.groups and retention.groups.max.ms.
func WaitingOf(groups, maxMs string) Waiting {
	w := Waiting{Groups: config.ParseGroups(groups).Names()}
	ms, err := strconv.ParseInt(maxMs, 10, 64)
	if len(w.Groups) > 0 && err == nil && ms >= 0 && ms <= int64(math.MaxInt64/time.Millisecond) {
		w.Ends, w.Max = true, time.Duration(ms)*time.Millisecond
	}
	return w
}

// Waiting is that of the topic now.
func (s Settings) Waiting() Waiting { return s.waitingAfter(nil) }

func (s Settings) waitingAfter(changes []kadm.AlterConfig) Waiting {
	value := s.after(changes)
	return WaitingOf(value(config.GroupsKey), value(config.GroupsMaxKey))
}

// without are the groups that other does not name.
func (w Waiting) without(other Waiting) []string {
	return config.GroupsOf(w.Groups).Without(config.GroupsOf(other.Groups))
}

// shortenedTo lists the limits by which a topic waits less.
func (w Waiting) shortenedTo(after Waiting) (list []Limit) {
	if removed := w.without(after); len(removed) > 0 {
		list = append(list, Limit{Key: config.GroupsKey, Groups: removed})
	}
	if len(w.Groups) > 0 && after.Ends && (!w.Ends || after.Max < w.Max) {
		list = append(list, Limit{Key: config.GroupsMaxKey, Age: after.Max, Groups: after.Groups})
	}
	return list
}

// Commits are what a group has committed in a topic, or the start offsets of a share group.
type Commits struct {
	Group   string
	Offsets map[int32]int64 // without the partitions for which it has none
	Unknown error

	progress Progress
}

// CommitsOf asks for all offsets of the groups: where a request names a partition, a named group is told the log start instead.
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

// isHidden reports whether the user may not see the group.
func (s Commits) isHidden() bool { return errors.Is(s.Unknown, kerr.GroupAuthorizationFailed) }

// heldFrom finds the first offset of each partition that waits for a group. A group that cannot be asked holds nothing here,
// so that a count of what goes is too high rather than too low.
func (w Waiting) heldFrom(ctx context.Context, adm *kadm.Client, topic string, of map[int32]span, now time.Time) (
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
	young, err := w.youngFrom(ctx, adm, topic, of, now)
	for p, offset := range young {
		held[p] = max(held[p], offset)
	}
	return held, cmp.Or(unknown, err)
}

// youngFrom finds the first offset of each partition for which the wait has not ended. It leaves out where that is all of them.
func (w Waiting) youngFrom(ctx context.Context, adm *kadm.Client, topic string, of map[int32]span, now time.Time) (
	map[int32]int64, error) {
	if ms := now.Add(-w.Max).UnixMilli(); w.Ends && ms > 0 {
		return offsetsAfter(ctx, adm, topic, ms, of)
	}
	return map[int32]int64{}, nil
}

// Passing is what a trim takes from the named groups.
type Passing struct {
	Unread  []Unread // the groups that have not committed all that goes
	Unasked []string // of these it is not known
	Unknown error    // why
}

// PassedBy counts what the groups have not committed of the offsets between the starts of partitions and their targets.
func (w Waiting) PassedBy(ctx context.Context, adm *kadm.Client, topic string, starts, targets map[int32]int64) (x Passing) {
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

// MissingGroups are those of the names that no group has. It lists none unless every coordinator has answered.
func MissingGroups(ctx context.Context, adm *kadm.Client, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	groups, err := adm.ListGroups(ctx)
	if err != nil {
		return nil // health warns of such a name later
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, exists := groups[name]; return exists })
}

// NamedIn are the groups that the settings of a new topic name.
func NamedIn(settings map[string]*string) []string {
	if value := settings[config.GroupsKey]; value != nil {
		return config.ParseGroups(*value).Names()
	}
	return nil
}
