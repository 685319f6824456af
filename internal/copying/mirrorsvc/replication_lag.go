package mirrorsvc

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorrounds"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

func age(at, now kafka.Timestamp) time.Duration {
	return time.Duration(max(0, now-at)) * time.Millisecond
}

// fillWindow sets a status's replication lag (RPO) and the omissions that the lag does not cover. It uses only the
// metadata, so every broker reports the same values, also after a restart.
func (s *Service) fillWindow(status *mirrorcall.Status, image *meta.Image, l *meta.Link, now kafka.Timestamp) {
	stored := 0
	for o := range image.Omissions(l.Name) {
		note := mirrorcall.Note{Topic: o.Topic, Partition: o.Partition, Group: o.Group,
			Error: mirrorsource.Error{Cause: mirrorsource.Cause(o.Cause), Text: o.Text}}
		switch note.Cause {
		case mirrorcall.Limited:
			status.Limited = append(status.Limited, note)
		case mirrorcall.SettingsDiffer:
			status.SettingsDiffer = append(status.SettingsDiffer, note)
		default:
			if stored++; !o.Gone {
				status.Omitted = append(status.Omitted, mirrorcall.Omitted{For: age(o.Since, now), Note: note})
			}
		}
	}
	status.Window = Window(l, now)
	isWhole := len(status.Omitted) == 0 && l.Listed <= stored || s.o.Faults.Plants(s.o.Faults.WindowCoversAll)
	if status.Window != mirrorcall.Never && !isWhole {
		status.Window, status.PartialWindow = mirrorcall.Never, max(status.Window, time.Millisecond)
	}
}

// clipText shortens a name or message and makes it valid UTF-8, so that a controller command can carry it.
func clipText(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), controller.SubjectNameMax)], "?")
}

func subjectOf(n mirrorcall.Note) meta.Subject {
	return meta.Subject{Topic: clipText(n.Topic), Partition: n.Partition, Group: clipText(n.Group)}
}

// distinct keeps only the first note about each topic, partition or group.
func distinct(notes []mirrorcall.Note) []mirrorcall.Note {
	seen := map[meta.Subject]bool{}
	return slices.DeleteFunc(notes, func(n mirrorcall.Note) bool {
		isAgain := seen[subjectOf(n)]
		seen[subjectOf(n)] = true
		return isAgain
	})
}

// storeOmitted stores the notes on what a sync round left out, unless the metadata has them already. It must be
// called before the round is recorded as ended.
func (k *linkController) storeOmitted(ctx context.Context, l meta.Link, listed []mirrorcall.Note) error {
	image := k.s.o.Quorum.Image()
	var news []controller.Omitted
	for _, n := range listed {
		isRemark := n.Cause == mirrorcall.Limited || n.Cause == mirrorcall.SettingsDiffer
		x := controller.Omitted{Subject: subjectOf(n), Cause: string(cmp.Or(n.Cause, mirrorsource.Failed)), Text: clipText(n.Text),
			Gone: n.Cause == mirrorsource.Missing && n.Partition < 0 && n.Group == "" || isRemark}
		if o := image.Omission(l.Name, x.Subject); o == nil || o.Cause != x.Cause || isRemark && o.Text != x.Text {
			news = append(news, x)
		}
	}
	for some := range slices.Chunk(news, controller.OmissionsAtOnce) {
		if _, err := k.s.submit(ctx, controller.NoteOmissions{Link: l.Name, Pattern: l.Pattern, Omitted: some}); err != nil {
			return err
		}
	}
	return nil
}

// storeCovered removes the stored omissions that this sync round has copied completely. `seen` is the metadata
// image from which the round took its topics.
func (k *linkController) storeCovered(ctx context.Context, l meta.Link, seen *meta.Image, listed []mirrorcall.Note) error {
	stays := map[meta.Subject]bool{}
	for _, n := range listed {
		stays[subjectOf(n)] = true
	}
	var covered []meta.Subject
	for o := range seen.Omissions(l.Name) {
		// Keep the omission of a partition, such as a diverged one, if this round left out the partition's whole
		// topic.
		if !stays[o.Subject] && (o.Partition < 0 || !isLacking(k.s.o.Quorum.Image(), l.Name, o.Topic)) {
			covered = append(covered, o.Subject)
		}
	}
	for some := range slices.Chunk(covered, controller.OmissionsAtOnce) {
		command := controller.NoteOmissions{Link: l.Name, Pattern: l.Pattern, Covered: some, Seen: seen.Offset()}
		if _, err := k.s.submit(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

func isLacking(image *meta.Image, link, topic string) bool {
	o := image.Omission(link, meta.Subject{Topic: topic, Partition: -1})
	return o != nil && !o.Gone
}

// unfollowed returns notes for the standby's source topics whose mirror, or some of whose partitions, the local
// metadata lacks.
func unfollowed(image *meta.Image, l meta.Link, v topicSnapshot, matches func(string, mirrorsource.Topic) bool) (listed []mirrorcall.Note) {
	for _, name := range v.names() {
		there, here := v.Topics[name], image.Served().TopicByName(name)
		switch isCopied := isCopiedBy(here, l) && here.Mirror.IsStandby(); {
		case !isCopied && matches(name, there):
			listed = append(listed, topicNote(name, mirrorsource.Errorf(mirrorcall.DeletedHere, "its copy was deleted here")))
		case isCopied && len(here.Partitions) < len(there.Partitions):
			listed = append(listed,
				topicNote(name, mirrorsource.Errorf(mirrorcall.FirstCopy, "it has %s at the source, and %d here",
					units.Plural(len(there.Partitions), "partition"), len(here.Partitions))))
		}
	}
	return listed
}

// reappearedTopics returns notes for the round's topics that were missing at the source in the previous round. The
// mirrors of those topics may be out of date.
func reappearedTopics(seen *meta.Image, l meta.Link, topics []mirrorrounds.Topic) (notes []mirrorcall.Note) {
	for _, t := range topics {
		if o := seen.Omission(l.Name, meta.Subject{Topic: t.Name, Partition: -1}); o != nil && o.Gone {
			notes = append(notes, topicNote(t.Name, mirrorsource.Errorf(mirrorcall.FirstCopy, "it is back at the source")))
		}
	}
	return notes
}
