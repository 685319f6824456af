package restoresvc

import (
	"fmt"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// hasSameRecords reports whether the local topic `here` is the backed-up topic `t`, a copy of `t`, or the source of
// which `t` was a mirror. An offset then means the same record in both topics.
func hasSameRecords(here *meta.Topic, t *archive.Topic) bool {
	id := kafka.TopicID(t.ID)
	return here.ID == id || here.ID == kafka.TopicID(t.MirrorOf) || here.Mirror != nil && here.Mirror.SourceID == id
}

// originText says how the local topic `here` relates to the backed-up topic `t` whose name it occupies. The text
// continues a sentence, and is empty if there is nothing to add.
func originText(here *meta.Topic, t *archive.Topic) string {
	switch m := here.Mirror; {
	case !hasSameRecords(here, t):
		return ", and is not the topic of the backup"
	case m != nil && !m.IsCopying() && !m.IsPartial():
		return ", and an earlier restore or a mirror has finished filling it"
	}
	return ""
}

// skipExisting explains why --skip-existing leaves out the backed-up topic `t`, whose name the local topic `here`
// has.
func (p *restorePlanner) skipExisting(here *meta.Topic, t *archive.Topic) archivecall.SkippedTopic {
	const fix = "; delete it and run the restore again, or restore the backup under another name with --topic and --as"
	x := archivecall.SkippedTopic{Name: t.Name, Why: "it exists here"}
	switch {
	case isPartialCopyOf(here, t):
		x.Why, x.IsMissing = "it exists here, as a copy that is not known to be whole", !p.hasCopyOf(t)
	case hasSameRecords(here, t):
		// The operator may have chosen the older copy on purpose, so the topic does not count as missing.
		if n := uncopiedOffsets(here, t); n > 0 {
			x.Why = fmt.Sprintf("it exists here, as an older copy that lacks the newest %s of the backup; to get the missing "+
				"records, restore the backup under another name with --topic and --as", units.Plural(n, "offset"))
		}
	case t.Offsets() == 0:
		x.Why = "another topic has its name here, and the backup has no records of it"
	case p.hasCopyOf(t):
		x.Why = "another topic has its name here, and the backup is restored under another name"
	default:
		x.Why, x.IsMissing = "another topic has its name here, and lacks the records of the backup", true
	}
	if x.IsMissing {
		x.Why += fix
	}
	return x
}

// uncopiedOffsets counts the offsets of the backed-up topic `t` that come after the end at which its copy `here` was
// opened for writes. After a failback, those offsets hold the copy's own records, and do not count.
func uncopiedOffsets(here *meta.Topic, t *archive.Topic) (n int64) {
	m := here.Mirror
	if m == nil || m.SourceID != kafka.TopicID(t.ID) || m.Failback != nil {
		return 0
	}
	for i, p := range t.Partitions {
		if end := m.End(kafka.PartitionIndex(i)); end != kafka.NoOffset {
			n += int64(max(0, p.To-max(end, p.From)))
		}
	}
	return n
}

// hasCopyOf reports whether a topic of any name is a complete copy of the backed-up topic `t`, or is becoming one.
func (p *restorePlanner) hasCopyOf(t *archive.Topic) bool {
	if p.restoredFrom == nil {
		p.restoredFrom = map[kafka.TopicID]bool{}
		for _, here := range p.image.Served().Topics() {
			if m := here.Mirror; m.IsRestoring() || m != nil && !m.IsCopying() && !m.MayLackSourceRecords() {
				p.restoredFrom[m.SourceID] = true
			}
		}
	}
	return p.restoredFrom[kafka.TopicID(t.ID)]
}
