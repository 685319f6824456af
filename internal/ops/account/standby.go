package account

import (
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const mirrorRestsOn = "the offsets that the mirror has committed; no record is compared"

func unnamedStandby(topic string) Stage {
	s := Stage{Kind: Standby}
	s.add(Copied, unanswered, Offsets, "no standby was asked")
	s.note("a cluster does not know its standbys; name one with `%s`",
		shell.Holdfast("topic account", topic).With("--standby-profile", "NAME"))
	return s
}

// standbyStage builds the stage for the topic's mirror on the standby cluster. It matches cluster and topic ids,
// because a topic with the same name may mirror another cluster or a deleted topic.
func standbyStage(t topic, log []lag.PartitionLag, links queryResult[mirrorcall.Links]) Stage {
	s, why := Stage{Kind: Standby}, "the cluster that was named has no mirror of this topic"
	if links.err != nil {
		why = "the standby has not told its mirrors: " + links.err.Error()
	}
	for _, link := range links.value.Links {
		for _, m := range link.Topics {
			switch {
			case m.Name != t.name:
			case link.Source != t.cluster:
				why = "the standby's topic of this name is a mirror of another cluster, " + link.Source
			case m.SourceID != t.id:
				why = "the standby's topic is a mirror of another topic that had this name"
			case !m.IsCopying():
				why = "the standby's topic was promoted, and copies nothing any more"
			default:
				s.addCopy(log, s.noteMirror(link, m), mirrorRestsOn)
				return s
			}
		}
	}
	s.noteUnknown("%s", why)
	s.addUnknownCopy(mirrorRestsOn)
	return s
}

// mirrorStage builds the stage for a topic that is itself a mirror of another cluster's topic. It returns false for
// any other topic.
func mirrorStage(t topic, own mirrorcall.Links) (s Stage, isMirror bool) {
	for _, link := range own.Links {
		for _, m := range link.Topics {
			if m.ID == t.id && m.IsCopying() {
				return stageOfMirror(link, m), true
			}
		}
	}
	return Stage{}, false
}

func stageOfMirror(link mirrorcall.Status, m mirrorcall.Topic) Stage {
	s := Stage{Kind: Mirror}
	s.note("this topic is a mirror of cluster %s; what its producers drop is in the account there", link.Source)
	h := s.noteMirror(link, m)
	copied, behind := sum{isPartial: len(h.unknown) > 0, mayBeLess: h.hasHoles}, sum{isPartial: len(h.unknown) > 0}
	for _, p := range m.Partitions {
		if h.unknown[int32(p.Partition)] {
			continue
		}
		copied.known += h.spans[int32(p.Partition)].size()
		behind.known += p.Lag()
		if p.State != mirrorcall.Copying || p.SourceEnd == kafka.NoOffset || p.LastFetchAge == mirrorcall.Never ||
			p.LastFetchAge > mirrorcall.GracePeriod {
			behind.isPartial = true
			s.noteUnknown("where partition %d ends at the source now", p.Partition)
		}
	}
	s.add(Copied, copied, Offsets, mirrorRestsOn)
	s.add(NotCopied, behind, Offsets, "up to the ends that the source has last told")
	return s
}

// noteMirror adds notes about the state of a mirror to the stage, and returns the offset ranges that the mirror
// contains.
func (s *Stage) noteMirror(link mirrorcall.Status, m mirrorcall.Topic) copyRanges {
	s.Name = link.Name
	switch {
	case m.Phase != "standby":
		s.note("link %s copies it as a plain mirror, without the offsets of groups", link.Name)
	case link.Window == mirrorcall.Never:
		s.note("the replication lag (RPO) of link %s is not known", link.Name)
	default:
		s.note("the replication lag (RPO) of link %s is %s", link.Name, units.DurationRoundedUp(link.Window))
	}
	h := copyRanges{spans: map[int32]span{}, unknown: map[int32]bool{}, hasHoles: len(m.Losses) > 0}
	for _, p := range m.Partitions {
		if p.State == mirrorcall.Unknown || p.State == mirrorcall.Diverged {
			h.unknown[int32(p.Partition)] = true
			s.noteUnknown("the mirror of partition %d is in the state %s", p.Partition, p.State)
			continue
		}
		if p.State != mirrorcall.Copying {
			s.note("the mirror of partition %d is %s", p.Partition, p.State)
		}
		h.spans[int32(p.Partition)], h.hasHoles = span{int64(p.Start), int64(p.End)}, h.hasHoles || p.Skipped > 0
	}
	if h.hasHoles {
		s.note("the mirror lacks offsets, or may; `%s` lists them", shell.Holdfast("mirror losses", link.Name).With("-b", "STANDBY"))
	}
	return h
}
