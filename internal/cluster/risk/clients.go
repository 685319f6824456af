package risk

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// ackModeOf derives from a topic's settings what an acknowledgement waits for. An unknown setting is assumed to
// have its default value, and is listed in `unknown`.
func ackModeOf(t *Topic) (how ackMode, unknown []string) {
	how = defaultAckMode
	switch t.Durability {
	case "fsync":
	case "page-cache":
		how.lostOn = PowerCut
	default:
		unknown = append(unknown, "its setting durability is not known")
	}
	switch t.AcksPolicy {
	case "upgrade", "reject":
	case "allow", "warn":
		how.leaderOnly = true
	default:
		unknown = append(unknown, "its setting acks.policy is not known")
	}
	return how, unknown
}

func settingFindings(t *Topic, how ackMode) (list []finding.Finding) {
	if how.lostOn == PowerCut {
		list = append(list, finding.PageCache.With(finding.Finding{
			Text:     "acknowledged records are lost if all replicas in sync lose power together",
			Why:      "with durability=page-cache a write is acknowledged before it is on disk",
			Commands: []string{alterCommand(t.Name, "durability", "fsync")}}))
	}
	if how.leaderOnly && slices.ContainsFunc(t.Partitions, func(p Partition) bool { return len(p.Replicas) > 1 }) {
		const event = "their leader stops"
		f := finding.WeakAcks.With(finding.Finding{Text: "records acknowledged with acks=1 are lost if " + event, LostIf: event,
			Why:      "with acks.policy=" + t.AcksPolicy + " the leader answers before its followers have the record",
			Commands: []string{alterCommand(t.Name, "acks.policy", "upgrade")}})
		if who := clientsWithAcks(t.Writers, 1); who != "" {
			f.Why += "; acks=1 was used by " + who
		}
		list = append(list, f)
	}
	return list
}

func producerFindings(t *Topic) []finding.Finding {
	who := clientsWithAcks(t.Writers, 0)
	if who == "" || t.AcksPolicy == "reject" {
		return nil
	}
	return []finding.Finding{
		finding.NoAcks.With(finding.Finding{Text: "records sent with acks=0 can be lost, and their producer never learns of it",
			Why: "acks=0 was used by " + who, Fix: "set acks=all there; then have the topic refuse acks=0 and acks=1" +
				clientFixes(t.Writers),
			Commands: []string{alterCommand(t.Name, "acks.policy", "reject")}})}
}

// clientFixes returns advice with one sentence for each client library that has produced with acks=0.
func clientFixes(all []WeakAcksProducer) (text string) {
	byFix := map[string][]WeakAcksProducer{}
	for _, w := range all {
		if w.Fix != "" {
			byFix[w.Fix] = append(byFix[w.Fix], w)
		}
	}
	for _, fix := range slices.Sorted(maps.Keys(byFix)) {
		text += ". For " + clientsWithAcks(byFix[fix], 0) + ": " + fix
	}
	return text
}

// clientsWithAcks lists, for a message, the clients that have produced with the given acks value. It returns "" if
// there are none.
func clientsWithAcks(all []WeakAcksProducer, acks int16) string {
	var names []string
	for _, w := range all {
		switch {
		case w.Acks != acks:
		case w.ClientID == "":
			names = append(names, "an unnamed client")
		default:
			names = append(names, "client "+strconv.QuoteToGraphic(w.ClientID))
		}
	}
	slices.Sort(names)
	return joinNames(slices.Compact(names), "and")
}

// warningAt is the fraction of a retention limit at which unread records cause a warning, for example after 5.6 of
// 7 days.
const warningAt = 0.8

// AgeOfWarning returns the record age, in milliseconds, at which a consumer group that has not read the record
// causes a warning.
func AgeOfWarning(retentionMs int64) int64 { return int64(warningAt * float64(retentionMs)) }

// unreadBytes estimates the bytes that the group has not committed yet, assuming that all records of the partition
// have the same size. The size on the disks omits evicted records, which retention.bytes counts.
func (r GroupPosition) unreadBytes(t *Topic) float64 {
	if r.End <= r.Start {
		return 0
	}
	unread := float64(r.End - max(r.Committed, r.Start))
	return max(float64(r.Bytes)*unread/float64(r.End-r.Start), t.StoredBytesPerOffset*unread)
}

func (r GroupPosition) isNearAgeLimit(t *Topic) bool {
	return t.RetentionMs >= 0 && max(r.Committed, r.Start) < r.FirstRecent
}

func (r GroupPosition) isNearSizeLimit(t *Topic) bool {
	return t.RetentionBytes >= 0 && r.unreadBytes(t) > warningAt*float64(t.RetentionBytes)
}

// IsNearLimit reports whether the group's unread records are near retention.ms or retention.bytes.
func (r GroupPosition) IsNearLimit(t *Topic) bool { return r.isNearAgeLimit(t) || r.isNearSizeLimit(t) }

// retention holds values for retention.ms and retention.bytes.
type retention struct{ ms, bytes int64 }

// suggestedRetention returns retention limits that keep the unread records of all groups, with room to spare. All
// findings suggest the same limits, because with one value per group the last command would undo the others.
func suggestedRetention(t *Topic) retention {
	keep := retention{t.RetentionMs, t.RetentionBytes}
	for _, r := range t.Readers {
		if r.isNearAgeLimit(t) {
			keep.ms = max(keep.ms, r.Oldest.Milliseconds())
		}
		if r.isNearSizeLimit(t) {
			keep.bytes = max(keep.bytes, r.Bytes, int64(r.unreadBytes(t)))
		}
	}
	return retention{twice(keep.ms), twice(keep.bytes)}
}

// consumerFindings returns the findings about groups that have lost unread records to retention or are about to, up
// to three per group.
func consumerFindings(t *Topic) (list []groupReport) {
	rest := slices.SortedFunc(slices.Values(t.Readers), func(a, b GroupPosition) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Partition, b.Partition))
	})
	enough, names := suggestedRetention(t), suggestedGroups(t, rest)
	missedBy := make(map[string]*Missed, len(t.Missed))
	for i := range t.Missed {
		missedBy[t.Missed[i].Group] = &t.Missed[i]
	}
	for len(rest) > 0 {
		n := slices.IndexFunc(rest, func(r GroupPosition) bool { return r.Group != rest[0].Group })
		if n < 0 {
			n = len(rest)
		}
		found := adjustForGroupRetention(t, rest[:n], names, groupFindings(t, rest[:n], enough, missedBy[rest[0].Group]))
		list, rest = append(list, groupReport{rest[0].Group, forMirror(t, found)}), rest[n:]
	}
	return list
}

// groupFindings returns the findings about one group. `gaps` is its entry in t.Missed, or nil.
func groupFindings(t *Topic, readers []GroupPosition, enough retention, gaps *Missed) (list []finding.Finding) {
	var expired, old, large []kafka.PartitionIndex
	var missed kafka.Offset
	// A group without members may be abandoned. If even the newest record has an old timestamp, the timestamps may be
	// event times, and retention then counts from the time of the write.
	byAge, bySize := finding.Passing, finding.Passing
	for _, r := range readers {
		if r.Committed < r.Start {
			expired, missed = append(expired, r.Partition), missed+r.Start-r.Committed
		}
		if r.isNearAgeLimit(t) {
			old = append(old, r.Partition)
			if !r.HasNoMember && r.FirstRecent < r.End {
				byAge = finding.Warning
			}
		}
		if r.isNearSizeLimit(t) {
			large = append(large, r.Partition)
			if !r.HasNoMember {
				bySize = finding.Warning
			}
		}
	}
	name := "group " + strconv.QuoteToGraphic(readers[0].Group)
	aboutTo := "retention is about to delete records that " + name + " has not read"
	near := finding.NearRetention.With(finding.Finding{Text: aboutTo,
		Fix: "if the group needs them, get its consumers going, and keep more until then"})
	if len(old) > 0 {
		near.Why = fmt.Sprintf("they are older than %.0f %% of retention.ms, which is %s", 100*warningAt, units.Millis(t.RetentionMs))
		near.Commands, near.Partitions = []string{alterCommand(t.Name, "retention.ms", units.ExactMillis(enough.ms))}, old
		if byAge == finding.Passing {
			near.Text = name + " has not read records with old timestamps, which retention may delete soon"
		}
		list = append(list, near.As(byAge))
	}
	if len(large) > 0 {
		near.Why = fmt.Sprintf("they fill more than %.0f %% of retention.bytes, which is %d", 100*warningAt, t.RetentionBytes)
		near.Commands, near.Partitions = []string{alterCommand(t.Name, "retention.bytes", enough.bytes)}, large
		near.Text = aboutTo
		list = append(list, near.As(bySize))
	}
	if len(expired) > 0 {
		f := finding.BehindRetention.With(finding.Finding{Partitions: expired, Commands: []string{describeCommand(readers[0].Group)},
			Text: name + " has missed records, and can skip those that are left when it starts",
			Why:  units.PluralAs(missed, "offset was", "offsets were") + " deleted before it committed them",
			Fix:  "if the group needs the records that are left, this shows how to keep them"})
		if !t.warnsOfMissed(readers[0].Group, gaps) {
			f.Severity = finding.Passing
			if gaps == nil {
				f.Text = name + " has an offset below the log start, and can skip the records that are left when it starts"
			}
		}
		list = append(list, f)
	}
	return list
}

// twice doubles a retention limit. It returns -1 (unlimited) if the result would overflow.
func twice(limit int64) int64 {
	if limit > math.MaxInt64/2 {
		return -1
	}
	return 2 * max(limit, 1)
}
