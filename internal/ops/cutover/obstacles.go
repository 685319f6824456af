package cutover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops/mirrored"
	"holdfast/internal/protocol/kafka"
)

// The causes of obstacles, besides those of a link that pauses.
const (
	Written   source.Cause = "written"   // the source's end has moved
	Consumed  source.Cause = "consumed"  // a group has members at the source, or has committed there
	Behind    source.Cause = "behind"    // a copy lacks offsets
	Unequal   source.Cause = "unequal"   // topics, partitions or settings that the controller has yet to follow
	Untrimmed source.Cause = "untrimmed" // a compacted copy has keys below the source's start
	Differs   source.Cause = "differs"   // by the comparison
	Unmoved   source.Cause = "unmoved"   // the offsets of a group cannot be committed here
	// Unmirrored: a named group reads a topic that has no mirror. NoGroup: the source has no offsets of it.
	Unmirrored source.Cause = "unmirrored"
	NoGroup    source.Cause = "no-group"
	// Uninherited: the offsets of a group are still in the deleted mirror of a topic that was copied anew.
	Uninherited source.Cause = "uninherited"
	// Unfinished: the topic at the source is itself being restored, or a mirror.
	Unfinished source.Cause = "unfinished"
)

// NoLink is the cause of an error: the cluster has neither a link of that name nor its settings.
const NoLink source.Cause = "no-link"

var cures = map[source.Cause]string{
	Written:   "Stop the producers at the source",
	Consumed:  "Stop these consumers at the source. One that was killed stays a member until its session.timeout.ms is over",
	Behind:    "`holdfast mirror status LINK` shows the time left; --wait waits longer",
	Unequal:   "The link follows the source every 10 seconds; `holdfast mirror status LINK` says what it cannot follow",
	Untrimmed: "The copy follows the source's start by itself, unless deletion.paused is set or a named group holds it",
	Differs:   "Copy the topic anew: `holdfast topic delete TOPIC`, and `holdfast mirror create LINK --topics TOPIC`",
	Unmoved:   "If consumers use such a group here, stop them",

	Unmirrored: "Copy it first: `holdfast mirror create LINK --topics TOPIC`. " +
		"If the group no longer reads it, delete those offsets at the source",
	NoGroup: "Check the name, and that the link's user may describe the group. Leave out one that has never committed",
	mirrorcall.KeysUnknown: "Read the late records at the source with `holdfast consume`, and decide for each key; " +
		"then `holdfast mirror accept LINK --cause late`",
	Uninherited: "Stop the group here, and run `holdfast mirror create LINK --topics TOPIC` again: it gives the new copy these offsets",
	Unfinished:  "Let the restore at the source end, or promote the mirror there first",

	NoLink: "Mirror commands go to the cluster that receives the copy; -b HOST:PORT chooses it. " +
		"A new link needs mirror.link.LINK.bootstrap.servers in the settings of its brokers",
	mirrored.NoRound: "`holdfast mirror status LINK` says what the round waits for; --wait waits longer",
}

// Cure says what to do about a cause.
func Cure(link string, cause source.Cause) string {
	if mirrorcall.IsSchemaGap(cause) {
		return mirrored.Cure(link, cause) + ". --allow-missing-schemas promotes without them"
	}
	return strings.ReplaceAll(cmp.Or(cures[cause], mirrored.Cure(link, cause)), "LINK", link)
}

// Obstacle stands in the way of a promotion. With force, it is something that is known to be missing.
type Obstacle struct {
	Cause source.Cause `json:"cause"`
	Place string       `json:"place,omitzero"` // a topic, a partition or a group; empty: the link
	Text  string       `json:"text"`
}

// String is one line.
func (o Obstacle) String() string { return strings.TrimPrefix(o.Place+": "+o.Text, ": ") }

func obstacle(cause source.Cause, place, format string, args ...any) Obstacle {
	return Obstacle{Cause: cause, Place: place, Text: fmt.Sprintf(format, args...)}
}

// isLasting reports whether waiting cannot help.
func isLasting(c source.Cause) bool {
	return slices.Contains([]source.Cause{source.Diverged, source.Missing, source.Recreated, source.OtherCluster, source.Forbidden,
		source.OldFormat, source.NameTaken, source.HasMembers, mirrored.LeftOut, Written, Consumed, Unfinished, Unmirrored, NoGroup,
		mirrored.UncheckedRecords, mirrorcall.SchemasHidden, mirrorcall.SchemasRefused}, c)
}

// worthWaiting is the first of the obstacles if all may pass by themselves, and else empty.
func worthWaiting(list []Obstacle) string {
	if len(list) == 0 || slices.ContainsFunc(list, func(o Obstacle) bool { return isLasting(o.Cause) }) {
		return ""
	}
	return list[0].String()
}

// lagOf says why a partition has not reached an offset.
func lagOf(p mirrorcall.Progress, offset kafka.Offset) *source.Error {
	switch {
	case p.Withheld > 0:
		return source.Errorf(mirrored.Withheld, "the source sends no records, although it ends at %d; the copy ends at %d",
			p.SourceEnd, p.End)
	case p.State != mirrorcall.Copying && p.Trouble != nil:
		return p.Trouble
	case p.State != mirrorcall.Copying:
		return source.Errorf(mirrored.Unchecked, "its leader compares the end of the copy with the source")
	case p.Blocked > 0 && p.End < offset:
		return source.Errorf(mirrored.OpenTransaction, "a transaction at the source is open at offset %d", p.End)
	case p.End < offset:
		return source.Errorf(Behind, "%d offsets are left to copy", offset-p.End)
	}
	return source.Errorf(Behind, "the source has not answered its leader lately")
}

// scope is what a promotion is about.
type scope struct {
	status mirrorcall.Status
	topics []mirrorcall.Topic // that are copying
	// pattern is that of a standby which ends; nil: none does.
	pattern *Choice
	// named are the groups that have to move with the topics, sorted.
	named []string
}

// obstacles judges the copies against a sight of the source, which was complete so long before the status was asked for.
func (s scope) obstacles(there sight, ago time.Duration) (list []Obstacle) {
	here := copiesOf(s.topics)
	if s.pattern != nil {
		for _, name := range s.pattern.atSource(there.cluster) {
			if here[name].Name == "" {
				list = append(list, obstacle(Unequal, name, "the topic has no mirror"))
			}
		}
	}
	for _, t := range s.topics {
		list = append(list, s.ofTopic(t, there, ago)...)
	}
	for _, g := range there.groups {
		switch why := here.unknown(g); {
		case len(here) == 0 && s.pattern == nil: // a command that is repeated
		case here.areReadBy(g):
			list = append(list, obstacle(Consumed, "group "+g.Name, "it has members at the source"))
		case why != nil:
			list = append(list, obstacle(why.Cause, "group "+g.Name, "its offsets are not known: %s", why.Text))
		case slices.ContainsFunc(g.Shares, func(topic string) bool { return here[topic].Name != "" }):
			list = append(list, obstacle(Consumed, "share group "+g.Name, "it has members at the source"))
		}
	}
	return list
}

func (s scope) ofTopic(t mirrorcall.Topic, there sight, ago time.Duration) (list []Obstacle) {
	original, gone := there.cluster.Find(s.status.Source, t.Name, t.SourceID)
	settings, told := there.settings[t.Name]
	switch {
	case gone != nil:
		return []Obstacle{obstacle(gone.Cause, t.Name, "%s", gone.Text)}
	case !told: // it may be compacted
		return []Obstacle{obstacle(source.Forbidden, t.Name, "the source does not tell its settings")}
	case settings[mirrorcall.CopyingKey] != "":
		return []Obstacle{obstacle(Unfinished, t.Name, "a %.20s is still copying into it at the source", settings[mirrorcall.CopyingKey])}
	case len(original.Partitions) != len(t.Partitions):
		return []Obstacle{obstacle(Unequal, t.Name, "it has %d partitions at the source, and %d here", len(original.Partitions),
			len(t.Partitions))}
	}
	wanted := config.Followed(settings, t.Phase == standbyPhase)
	for _, key := range config.FollowedKeys(t.Phase == standbyPhase) {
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
			list = append(list, obstacle(source.NoLeader, place, "the source does not tell where it starts and ends"))
		case !p.HasReached(end, ago):
			why := lagOf(p, end)
			list = append(list, obstacle(why.Cause, place, "%s", why.Text))
		case p.End > end:
			list = append(list, obstacle(source.Shorter, place, "it ends at %d at the source, and at %d here", end, p.End))
		case p.Start < start && isCompacted(t) && !hasPolicy(t.Settings, "delete"): // no retention would ever remove them
			list = append(list, obstacle(Untrimmed, place, "it starts at %d at the source, and at %d here", start, p.Start))
		}
	}
	return list
}

// changes are what clients have done at the source between two sights.
func (s scope) changes(before, after sight) (list []Obstacle) {
	for _, t := range s.topics {
		for i, end := range after.ends[t.Name] {
			index := kafka.PartitionIndex(i)
			if was := before.ends.Of(t.Name, index); was != kafka.NoOffset && end > was {
				list = append(list, obstacle(Written, at(t.Name, index).String(), "its end at the source has moved from %d to %d",
					was, end))
			}
		}
	}
	here := copiesOf(s.topics)
	for _, g := range after.groups {
		if !here.areReadBy(g) && here.hasChanged(before.group(g.Name), g) {
			list = append(list, obstacle(Consumed, "group "+g.Name, "its offsets at the source have just changed"))
		}
	}
	return list
}

// hasChanged reports whether the offsets of a group in these topics are known to differ between two sights.
func (c copies) hasChanged(was, is source.Group) bool {
	return c.unknown(was) == nil && c.unknown(is) == nil && !slices.Equal(c.of(was), c.of(is))
}

// clockSlack is how far the clocks of two brokers may differ for the age of a round.
const clockSlack = time.Second

// ofRound is what keeps a standby from vouching for a sight, at which it had finished so many rounds.
func (s scope) ofRound(rounds int64, ago time.Duration) (list []Obstacle) {
	isNew := s.status.Rounds > rounds+1 ||
		s.status.Rounds > rounds && s.status.Window != mirrorcall.Never && s.status.Window+clockSlack < ago
	switch {
	case s.pattern == nil:
		return nil
	case !isNew:
		return []Obstacle{obstacle(mirrored.NoRound, "", "the standby has not finished a new round yet")}
	}
	return withoutSchemas(s.listed())
}

// justNow is longer than a source that lives leaves a fetch unanswered.
const justNow = 5 * time.Second

// hearsSource reports whether all partitions copy, and have just had an answer.
func (s scope) hearsSource() bool {
	isDeaf := func(p mirrorcall.Progress) bool {
		return p.State != mirrorcall.Copying || p.Heard == mirrorcall.Never || p.Heard > justNow
	}
	hasDeaf := func(t mirrorcall.Topic) bool { return slices.ContainsFunc(t.Partitions, isDeaf) }
	return len(s.topics) > 0 && !slices.ContainsFunc(s.topics, hasDeaf)
}

// missing is what the copies are known to lack, without a word from the source.
func (s scope) missing() (list []Obstacle) {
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
	// The round lists what has diverged, too.
	said := map[string]bool{}
	for _, o := range list {
		said[o.Place] = o.Cause == source.Diverged
	}
	return slices.Concat(list, slices.DeleteFunc(s.listed(), func(o Obstacle) bool { return said[o.Place] }), s.outside())
}
