package cutover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// These are the causes that can block a promotion, in addition to the causes for which a link pauses.
const (
	Written     mirrorsource.Cause = "written"   // producers are still writing at the source
	Consumed    mirrorsource.Cause = "consumed"  // a group has members at the source, or has just committed there
	Behind      mirrorsource.Cause = "behind"    // a mirror has not copied all offsets yet
	Unequal     mirrorsource.Cause = "unequal"   // the controller has not copied some topics, partitions or settings yet
	Untrimmed   mirrorsource.Cause = "untrimmed" // a compacted mirror still has records below the source's log start offset
	Differs     mirrorsource.Cause = "differs"   // the comparison with the source found differences
	NotMigrated mirrorsource.Cause = "unmoved"   // the offsets of a group cannot be committed locally
	// Unmirrored means that a group named by the operator reads a topic that has no mirror. NoGroup means that the
	// source has no offsets of such a group.
	Unmirrored mirrorsource.Cause = "unmirrored"
	NoGroup    mirrorsource.Cause = "no-group"
	// Uninherited means that a group's offsets are still in the deleted mirror of a topic that has been mirrored
	// again.
	Uninherited mirrorsource.Cause = "uninherited"
	// Unfinished means that the source topic is itself being restored, or is itself a mirror.
	Unfinished mirrorsource.Cause = "unfinished"
	// NoSubject means that a topic validates schema ids, and that the local registry is not known to have a subject for it.
	NoSubject mirrorsource.Cause = "no-subject"
)

// NoLink is the cause of the error for a link name that is neither in the cluster's metadata nor in the broker's
// settings.
const NoLink mirrorsource.Cause = "no-link"

var fixes = map[mirrorsource.Cause]string{
	Written:     "Stop the producers at the source",
	Consumed:    "Stop these consumers at the source. One that was killed stays a member until its session.timeout.ms is over",
	Behind:      "`holdfast mirror status LINK` shows the time left; --wait waits longer",
	Unequal:     "The link follows the source every 10 seconds; `holdfast mirror status LINK` says what it cannot follow",
	Untrimmed:   "The copy follows the source's start by itself, unless deletion.paused is set or a named group holds it",
	Differs:     "Copy the topic anew: `holdfast topic delete TOPIC`, and `holdfast mirror create LINK --topics TOPIC`",
	NotMigrated: "If consumers use such a group here, stop them",

	Unmirrored: "Copy it first: `holdfast mirror create LINK --topics TOPIC`. " +
		"If the group no longer reads it, delete those offsets at the source",
	NoGroup: "Check the name, and that the link's user may describe the group. Leave out one that has never committed",
	mirrorcall.KeysUnknown: "Read the late records at the source with `holdfast consume`, and decide for each key; " +
		"then `holdfast mirror accept LINK --cause late`",
	Uninherited: "Stop the group here, and run `holdfast mirror create LINK --topics TOPIC` again: it gives the new copy these offsets",
	Unfinished:  "Let the restore at the source end, or promote the mirror there first",

	NoSubject: "Only this cluster's registry counts, so run `holdfast schema import URL`. To keep another registry, turn the " +
		"validation off: at the source, or here after a promotion with --allow-missing-schemas",

	NoLink: "Mirror commands go to the cluster that receives the copy; -b HOST:PORT chooses it. " +
		"A new link needs mirror.link.LINK.bootstrap.servers in the settings of its brokers",
	mirrorstatus.NoRound: "`holdfast mirror status LINK` says what the round waits for; --wait waits longer",
}

// Fix returns the advice for the operator on how to resolve a cause on the named link.
func Fix(link string, cause mirrorsource.Cause) string {
	if mirrorcall.IsSchemaGap(cause) {
		return mirrorstatus.Fix(link, cause) + ". --allow-missing-schemas promotes without them"
	}
	return strings.ReplaceAll(cmp.Or(fixes[cause], mirrorstatus.Fix(link, cause)), "LINK", link)
}

// Obstacle is a reason why a promotion cannot proceed. In a forced promotion, it describes data that is known to be
// missing.
type Obstacle struct {
	Cause    mirrorsource.Cause `json:"cause"`
	Resource string             `json:"place,omitzero"` // a topic, partition or group; empty for the whole link
	Text     string             `json:"text"`
}

// String formats the obstacle as one line.
func (o Obstacle) String() string { return strings.TrimPrefix(o.Resource+": "+o.Text, ": ") }

func obstacle(cause mirrorsource.Cause, place, format string, args ...any) Obstacle {
	return Obstacle{Cause: cause, Resource: place, Text: fmt.Sprintf(format, args...)}
}

// isPermanent reports whether waiting cannot resolve an obstacle with this cause.
func isPermanent(c mirrorsource.Cause) bool {
	return slices.Contains([]mirrorsource.Cause{mirrorsource.Diverged, mirrorsource.Missing, mirrorsource.Recreated,
		mirrorsource.OtherCluster, mirrorsource.Forbidden,
		mirrorsource.OldFormat, mirrorsource.NameTaken, mirrorsource.HasMembers, mirrorstatus.LeftOut, Written, Consumed,
		Unfinished, Unmirrored, NoGroup,
		mirrorstatus.UncheckedRecords, mirrorcall.SchemasHidden, mirrorcall.SchemasRefused}, c)
}

// waitReason returns the text of the first obstacle if waiting may resolve all of them. It returns "" if there is
// no obstacle, or if one is permanent.
func waitReason(list []Obstacle) string {
	if len(list) == 0 || slices.ContainsFunc(list, func(o Obstacle) bool { return isPermanent(o.Cause) }) {
		return ""
	}
	return list[0].String()
}

// lagOf returns the reason why a mirror partition has not reached the given offset.
func lagOf(p mirrorcall.Progress, offset kafka.Offset) *mirrorsource.Error {
	switch {
	case p.Withheld > 0:
		return mirrorsource.Errorf(mirrorstatus.Withheld, "the source sends no records, although it ends at %d; the copy ends at %d",
			p.SourceEnd, p.End)
	case p.State != mirrorcall.Copying && p.Problem != nil:
		return p.Problem
	case p.State != mirrorcall.Copying:
		return mirrorsource.Errorf(mirrorstatus.Unchecked, "its leader compares the end of the copy with the source")
	case p.Blocked > 0 && p.End < offset:
		return mirrorsource.Errorf(mirrorstatus.OpenTransaction, "a transaction at the source is open at offset %d", p.End)
	case p.End < offset:
		return mirrorsource.Errorf(Behind, "%s left to copy", units.PluralAs(offset-p.End, "offset is", "offsets are"))
	}
	return mirrorsource.Errorf(Behind, "the source has not answered its leader lately")
}

// promotionScope holds the topics and groups that one promotion covers.
type promotionScope struct {
	status mirrorcall.Status
	topics []mirrorcall.Topic // the selected topics that are still mirrors
	// pattern is the topic pattern of the standby that this promotion ends, or nil if it ends none.
	pattern *TopicSelector
	// named holds the sorted names of the groups that must be migrated with the topics.
	named []string
	// earlier holds the mirrors as they were before the source's end offsets were read. It is nil if `topics` was
	// itself read before those offsets.
	earlier topicSet
}

// obstacles compares the mirrors with a snapshot of the source, and returns what blocks the promotion. The snapshot
// was complete `ago` before the link's status was requested.
func (s promotionScope) obstacles(there sourceSnapshot, ago time.Duration) (list []Obstacle) {
	here := topicSetOf(s.topics)
	if s.pattern != nil {
		for _, name := range s.pattern.atSource(there.cluster) {
			if here[name].Name == "" {
				list = append(list, obstacle(Unequal, name, "the topic has no mirror"))
			}
		}
	}
	for _, t := range s.topics {
		list = append(list, s.topicObstacles(t, there, ago)...)
	}
	for _, g := range there.groups {
		switch why := here.unknown(g); {
		// The command is being repeated after the promotion, so no topic is left to protect.
		case len(here) == 0 && s.pattern == nil:
		case here.areReadBy(g):
			list = append(list, obstacle(Consumed, "group "+g.Name, "it has members at the source"))
		case why != nil:
			list = append(list, obstacle(why.Cause, "group "+g.Name, "its offsets are not known: %s", why.Text))
		case slices.ContainsFunc(g.ShareMemberTopics, func(topic string) bool { return here[topic].Name != "" }):
			list = append(list, obstacle(Consumed, "share group "+g.Name, "it has members at the source"))
		}
	}
	return list
}

func (s promotionScope) topicObstacles(t mirrorcall.Topic, there sourceSnapshot, ago time.Duration) (list []Obstacle) {
	original, gone := there.cluster.Find(s.status.Source, t.Name, t.SourceID)
	settings, told := there.settings[t.Name]
	switch {
	case gone != nil:
		return []Obstacle{obstacle(gone.Cause, t.Name, "%s", gone.Text)}
	case !told: // without its settings, it is unknown whether the topic is compacted
		return []Obstacle{obstacle(mirrorsource.Forbidden, t.Name, "the source does not tell its settings")}
	case settings[mirrorcall.CopyingKey] != "":
		return []Obstacle{obstacle(Unfinished, t.Name, "a %.20s is still copying into it at the source", settings[mirrorcall.CopyingKey])}
	case len(original.Partitions) != len(t.Partitions):
		return []Obstacle{obstacle(Unequal, t.Name, "it has %s at the source, and %d here",
			units.Plural(len(original.Partitions), "partition"),
			len(t.Partitions))}
	}
	wanted := config.MirrorSettings(settings, t.Phase == standbyPhase)
	for _, key := range config.MirroredKeys(t.Phase == standbyPhase) {
		if wanted[key] != t.Settings[key] {
			list = append(list, obstacle(Unequal, t.Name, "%s is %q at the source, and %q here", key, wanted[key], t.Settings[key]))
		}
	}
	unchecked := uncheckedOf(t.Losses)
	for _, p := range t.Partitions {
		place, start, end := at(t.Name, p.Partition).String(), there.starts.Of(t.Name, p.Partition), there.ends.Of(t.Name, p.Partition)
		switch why := unchecked[at(t.Name, p.Partition)]; {
		case why != nil:
			list = append(list, obstacle(why.Cause, place, "%s", why.Text))
		case p.State != mirrorcall.Diverged && (start == kafka.NoOffset || end == kafka.NoOffset):
			list = append(list, obstacle(mirrorsource.NoLeader, place, "the source does not tell where it starts and ends"))
		case !p.HasReached(end, ago):
			why := lagOf(p, end)
			list = append(list, obstacle(why.Cause, place, "%s", why.Text))
		// The mirror has passed the end offset only after that offset was read, so the source has grown.
		case p.End > end && s.wasWithin(t.Name, p.Partition, end):
			list = append(list, obstacle(Written, place, movedText, end, p.End))
		case p.End > end:
			list = append(list, obstacle(mirrorsource.Shorter, place, "it ends at %d at the source, and at %d here", end, p.End))
		// Without the delete policy, retention would never remove the records that the source has deleted.
		case p.Start < start && isCompacted(t) && !hasPolicy(t.Settings, "delete"):
			list = append(list, obstacle(Untrimmed, place, "it starts at %d at the source, and at %d here", start, p.Start))
		}
	}
	return list
}

const movedText = "its end at the source has moved from %d to %d"

// wasWithin reports whether a mirror partition is known to have ended at or below the source's end offset `end`
// before that offset was read.
func (s promotionScope) wasWithin(topic string, index kafka.PartitionIndex, end kafka.Offset) bool {
	was := s.earlier.end(mirrorsource.Commit{Topic: topic, Partition: index})
	return was != kafka.NoOffset && was <= end
}

// oncePerWritten joins two lists of obstacles, and names each partition that is still being written only once.
func oncePerWritten(list, more []Obstacle) []Obstacle {
	isNamed := map[string]bool{}
	for _, o := range list {
		isNamed[o.Resource] = isNamed[o.Resource] || o.Cause == Written
	}
	return append(list, slices.DeleteFunc(more, func(o Obstacle) bool { return o.Cause == Written && isNamed[o.Resource] })...)
}

// changes returns an obstacle for each write or offset commit that clients made at the source between two
// snapshots.
func (s promotionScope) changes(before, after sourceSnapshot) (list []Obstacle) {
	for _, t := range s.topics {
		for i, end := range after.ends[t.Name] {
			index := kafka.PartitionIndex(i)
			if was := before.ends.Of(t.Name, index); was != kafka.NoOffset && end > was {
				list = append(list, obstacle(Written, at(t.Name, index).String(), movedText, was, end))
			}
		}
	}
	here := topicSetOf(s.topics)
	for _, g := range after.groups {
		if !here.areReadBy(g) && here.hasChanged(before.group(g.Name), g) {
			list = append(list, obstacle(Consumed, "group "+g.Name, "its offsets at the source have just changed"))
		}
	}
	return list
}

// hasChanged reports whether a group's offsets in the set's topics are known to differ between two snapshots of the
// group.
func (c topicSet) hasChanged(was, is mirrorsource.Group) bool {
	return c.unknown(was) == nil && c.unknown(is) == nil && !slices.Equal(c.commitsOf(was), c.commitsOf(is))
}

// clockSlack is the clock difference between two brokers that is tolerated when computing the age of a sync round.
const clockSlack = time.Second

// roundObstacles returns what blocks a standby's promotion: no sync round has both begun and finished since the
// snapshot of the source, or that round left something out. At the time of the snapshot, `ago` in the past,
// `rounds` rounds had finished.
func (s promotionScope) roundObstacles(rounds int64, ago time.Duration) (list []Obstacle) {
	isNew := s.status.Rounds > rounds+1 ||
		s.status.Rounds > rounds && s.status.Window != mirrorcall.Never && s.status.Window+clockSlack < ago
	switch {
	case s.pattern == nil:
		return nil
	case !isNew:
		return []Obstacle{obstacle(mirrorstatus.NoRound, "", "the standby has not finished a new round yet")}
	}
	return withoutSchemas(s.omissions())
}

// justNow is longer than a running source takes to respond to a fetch.
const justNow = 5 * time.Second

// isSourceResponding reports whether all partitions are copying and have just received a fetch response from the
// source.
func (s promotionScope) isSourceResponding() bool {
	isSilent := func(p mirrorcall.Progress) bool {
		return p.State != mirrorcall.Copying || p.LastFetchAge == mirrorcall.Never || p.LastFetchAge > justNow
	}
	hasSilent := func(t mirrorcall.Topic) bool { return slices.ContainsFunc(t.Partitions, isSilent) }
	return len(s.topics) > 0 && !slices.ContainsFunc(s.topics, hasSilent)
}

// missing returns the data that the mirrors are known to lack. It does not contact the source.
func (s promotionScope) missing() (list []Obstacle) {
	for _, t := range s.topics {
		for _, p := range t.Partitions {
			place := at(t.Name, p.Partition).String()
			switch {
			case p.State == mirrorcall.Diverged, p.State == mirrorcall.Unknown:
				why := lagOf(p, p.SourceEnd)
				list = append(list, obstacle(why.Cause, place, "%s", why.Text))
			case p.SourceEnd > p.End:
				list = append(list, obstacle(Behind, place, "offsets %d to %d were not copied", p.End, p.SourceEnd-1))
			}
		}
	}
	// The sync round also lists diverged partitions, so avoid reporting them twice.
	said := map[string]bool{}
	for _, o := range list {
		said[o.Resource] = o.Cause == mirrorsource.Diverged
	}
	return slices.Concat(list, slices.DeleteFunc(s.omissions(), func(o Obstacle) bool { return said[o.Resource] }), s.outside())
}
