package topics

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/position"
)

// lossOf is what a change of settings deletes of the records that a topic has now.
type lossOf struct {
	topic   string
	about   string // see settingsOf.about
	Records int64
	unread  []unreadBy // the groups that have not read all of them, the farthest behind first
}

// unreadBy is how many of the records a group has not read.
type unreadBy struct {
	group   string
	records int64
}

func (l lossOf) String() string {
	const shown = 5
	text := fmt.Sprintf("%s %d record(s) of %s that exist now", l.about, l.Records, command.Clean(l.topic))
	var groups []string
	for _, g := range l.unread[:min(shown, len(l.unread))] {
		groups = append(groups, fmt.Sprintf("%d unread by group %s", g.records, command.Clean(g.group)))
	}
	if more := len(l.unread) - shown; more > 0 {
		groups = append(groups, fmt.Sprintf("%d more group(s) have unread records there", more))
	}
	if len(groups) > 0 {
		text += " (" + strings.Join(groups, ", ") + ")"
	}
	return text
}

// allowLosses says what the changes delete. Where that is something that exists now it is
// counted, and a person is asked; a script is warned, and goes on.
func (a *App) allowLosses(ctx context.Context, adm *kadm.Client, before map[string]SettingsOf, changes map[string][]kadm.AlterConfig, yes bool) error {
	var all []string
	for _, topic := range slices.Sorted(maps.Keys(changes)) {
		texts := before[topic].Losses(changes[topic])
		for _, text := range texts {
			a.Talk("warning: %s: %s", command.Clean(topic), text)
		}
		onlyCompacted := before[topic].after(changes[topic])("cleanup.policy") == "compact"
		for _, c := range changes[topic] {
			if onlyCompacted && c.Op == kadm.SetConfig && strings.HasPrefix(c.Name, "retention.") {
				a.Talk("warning: %s: %s has no effect while cleanup.policy is compact; use compact,delete", command.Clean(topic), command.Clean(c.Name))
			}
		}
		if before[topic].BecomesCompacted(changes[topic]) {
			a.Talk("warning: %s: cleanup.policy=compact: only the newest record of each key is kept. Records without a key stay, "+
				"but new ones are refused", command.Clean(topic))
			if loss := a.CompactionLoss(ctx, adm, topic); loss != "" {
				all = append(all, loss)
			}
		}
		if len(texts) == 0 {
			continue
		}
		if l := a.LossNow(ctx, adm, topic, before[topic], changes[topic]); l.Records > 0 {
			all = append(all, l.String())
		}
	}
	if len(all) == 0 {
		return nil
	}
	return a.Allow(yes, fmt.Sprintf("This permanently deletes %s on %s.", strings.Join(all, "; "), a.Target))
}

// Allow asks a person. A script is warned, and goes on.
func (a *App) Allow(yes bool, question string) error {
	if yes || !a.Streams.InTTY {
		a.Talk("warning: %s", question)
		return nil
	}
	return a.Confirm(false, question)
}

func (s SettingsOf) isCompacted() bool {
	return strings.Contains(s.Values["cleanup.policy"], "compact")
}

func (s SettingsOf) isCompactedAfter(changes []kadm.AlterConfig) bool {
	return strings.Contains(s.after(changes)("cleanup.policy"), "compact")
}

// about is the word before a number of records that is counted by offsets. Compaction leaves offsets
// without a record.
func (s SettingsOf) about() string {
	if s.isCompacted() {
		return "at most"
	}
	return "about"
}

// warnMovedKeys comes before a topic gets more partitions.
func (a *App) warnMovedKeys(topic string, s SettingsOf, changes []kadm.AlterConfig) {
	if s.isCompactedAfter(changes) {
		a.Talk("warning: %s is compacted, and more partitions move keys: a new value or a tombstone does not remove "+
			"the old value in another partition", command.Clean(topic))
	}
}

// BecomesCompacted reports whether the changes add compact to the cleanup.policy of a topic that exists.
func (s SettingsOf) BecomesCompacted(changes []kadm.AlterConfig) bool {
	_, known := s.Values["cleanup.policy"]
	return known && !s.isCompacted() && s.isCompactedAfter(changes)
}

// Losses says which records the changes delete, soon and for ever.
func (s SettingsOf) Losses(changes []kadm.AlterConfig) (list []string) {
	after := s.after(changes)
	isLimit := func(key string) bool { return !strings.HasPrefix(after(key), "-") }
	_, described := s.Values["cleanup.policy"]
	keepsAll := described && after("cleanup.policy") == ""
	if keepsAll || after("cleanup.policy") == "compact" || !isLimit("retention.ms") && !isLimit("retention.bytes") {
		return nil
	}
	for _, c := range changes {
		value, known := s.newValue(c)
		was, err := strconv.ParseInt(s.Values[c.Name], 10, 64)
		to, err2 := strconv.ParseInt(value, 10, 64)
		lowered := known && err == nil && err2 == nil && to >= 0 && (was < 0 || to < was)
		const spellable = int64(math.MaxInt64 / time.Millisecond)
		switch {
		case c.Name == "retention.ms" && lowered && to <= spellable:
			list = append(list, fmt.Sprintf("retention.ms=%d: records older than %s are permanently deleted, whether groups have read them or not", to, time.Duration(to)*time.Millisecond))
		case c.Name == "retention.bytes" && lowered:
			list = append(list, fmt.Sprintf("retention.bytes=%d: the oldest records of a partition above %s are permanently deleted, whether groups have read them or not", to, command.BytesText(to)))
		case c.Name == "cleanup.policy" && known && !strings.Contains(s.Values[c.Name], "delete") && strings.Contains(value, "delete"):
			list = append(list, fmt.Sprintf("cleanup.policy=%s: records beyond retention.ms and retention.bytes are permanently deleted", command.Clean(value)))
		}
	}
	return list
}

// after are the values that hold once the changes are made.
func (s SettingsOf) after(changes []kadm.AlterConfig) func(key string) string {
	values := map[string]string{}
	for _, c := range changes {
		if value, ok := s.newValue(c); ok {
			values[c.Name] = value
		}
	}
	return func(key string) string {
		if value, ok := values[key]; ok {
			return value
		}
		return s.Values[key]
	}
}

// newValue is what a setting has after a change; not ok where that is not known.
func (s SettingsOf) newValue(c kadm.AlterConfig) (string, bool) {
	switch {
	case c.Op == kadm.DeleteConfig:
		value, ok := s.defaults[c.Name]
		return value, ok
	case c.Value == nil:
		return "", false
	case c.Op == kadm.SetConfig:
		return strings.TrimSpace(*c.Value), true
	case c.Op == kadm.AppendConfig:
		return s.Values[c.Name] + "," + *c.Value, true
	}
	left := slices.DeleteFunc(strings.Split(s.Values[c.Name], ","), func(item string) bool { return slices.Contains(strings.Split(*c.Value, ","), item) })
	return strings.Join(left, ","), true
}

// LossNow counts the records that retention takes under the new settings. Whole segments
// go, so that it is about so many. What cannot be asked is not counted.
func (a *App) LossNow(ctx context.Context, adm *kadm.Client, topic string, s SettingsOf, changes []kadm.AlterConfig) lossOf {
	l, value := lossOf{topic: topic, about: s.about()}, s.after(changes)
	if !strings.Contains(value("cleanup.policy"), "delete") {
		return l
	}
	starts, ends, err := extents(ctx, adm, topic)
	if err != nil {
		return l
	}
	var old, first kadm.ListedOffsets
	if s.isCompacted() { // its first offsets may have no records
		short, cancel := context.WithTimeout(ctx, position.OffsetsMax)
		first, _ = adm.ListOffsetsAfterMilli(short, 0, topic)
		cancel()
	}
	if ms, err := strconv.ParseInt(value("retention.ms"), 10, 64); err == nil && ms >= 0 {
		if until := a.Streams.Clock.Now().UnixMilli() - ms; until > 0 {
			short, cancel := context.WithTimeout(ctx, position.OffsetsMax)
			old, _ = adm.ListOffsetsAfterMilli(short, until, topic)
			cancel()
		}
	}
	most, err := strconv.ParseInt(value("retention.bytes"), 10, 64)
	var sized []DescribedTopic
	if err == nil && most >= 0 {
		t := DescribedTopic{Topic: topic}
		for p := range ends[topic] {
			t.Partitions = append(t.Partitions, describedPartition{Partition: p, Leader: -1})
		}
		sized = append(sized, t)
		Sizes(ctx, adm, sized)
	}
	cuts := map[int32][2]int64{} // by partition: from where to where records go
	for p, end := range ends[topic] {
		start, ok := starts.Lookup(topic, p)
		if !ok || command.CmpOr(start.Err, end.Err) != nil {
			l.about = "about"
			continue
		}
		if o, ok := first.Lookup(topic, p); ok && o.Err == nil && o.Offset < end.Offset {
			start.Offset = max(start.Offset, o.Offset)
		}
		cut := start.Offset
		if o, ok := old.Lookup(topic, p); ok && o.Err == nil {
			cut = max(cut, o.Offset)
		}
		for _, t := range sized {
			i := slices.IndexFunc(t.Partitions, func(d describedPartition) bool { return d.Partition == p })
			if size := t.Partitions[i].Bytes; size != nil && *size > most {
				share := float64(*size-most) / float64(*size)
				l.about = "about" // the oldest records may be smaller than the others
				cut = max(cut, start.Offset+int64(share*float64(end.Offset-start.Offset)))
			}
		}
		if cut > start.Offset {
			cuts[p] = [2]int64{start.Offset, cut}
			l.Records += cut - start.Offset
		}
	}
	if l.Records > 0 {
		l.unread = unreadIn(ctx, adm, topic, cuts)
	}
	return l
}

// lossGroupsMax bounds how many groups are asked what they have read.
const lossGroupsMax = 1000

// unreadIn counts the records between the cuts that groups have not read, of the groups
// that read the partition.
func unreadIn(ctx context.Context, adm *kadm.Client, topic string, cuts map[int32][2]int64) (list []unreadBy) {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	groups, _ := adm.ListGroups(ctx) // some may be known
	names := groups.Groups()
	if len(names) == 0 {
		return nil
	}
	for group, r := range adm.FetchManyOffsets(ctx, names[:min(len(names), lossGroupsMax)]...) {
		u := unreadBy{group: group}
		for p, cut := range cuts {
			if c, ok := r.Fetched.Lookup(topic, p); ok && c.Err == nil && c.At >= 0 {
				u.records += max(0, cut[1]-max(cut[0], c.At))
			}
		}
		if u.records > 0 {
			list = append(list, u)
		}
	}
	slices.SortFunc(list, func(x, y unreadBy) int {
		return cmp.Or(cmp.Compare(y.records, x.records), strings.Compare(x.group, y.group))
	})
	return list
}
