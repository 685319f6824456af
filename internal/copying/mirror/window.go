package mirror

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/rounds"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

func age(at, now kafka.Timestamp) time.Duration {
	return time.Duration(max(0, now-at)) * time.Millisecond
}

// fillWindow gives a status what the metadata says of its loss window, so every broker says the same, also after a restart.
func (s *Service) fillWindow(status *mirrorcall.Status, image *meta.Image, l *meta.Link, now kafka.Timestamp) {
	stored := 0
	for o := range image.Omissions(l.Name) {
		note := mirrorcall.Note{Topic: o.Topic, Partition: o.Partition, Group: o.Group,
			Error: source.Error{Cause: source.Cause(o.Cause), Text: o.Text}}
		switch note.Cause {
		case mirrorcall.Limited:
			status.Limited = append(status.Limited, note)
		case mirrorcall.Unsettled:
			status.Unsettled = append(status.Unsettled, note)
		default:
			if stored++; !o.Gone {
				status.Omitted = append(status.Omitted, mirrorcall.Omitted{For: age(o.Since, now), Note: note})
			}
		}
	}
	status.Window = Window(l, now)
	isWhole := len(status.Omitted) == 0 && l.Listed <= stored || s.o.Faults.Plants(s.o.Faults.WindowCoversAll)
	if status.Window != mirrorcall.Never && !isWhole {
		status.Window, status.Rest = mirrorcall.Never, max(status.Window, time.Millisecond)
	}
}

// fitted is a name or a text that a command can carry.
func fitted(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), controller.SubjectNameMax)], "?")
}

func subjectOf(n mirrorcall.Note) meta.Subject {
	return meta.Subject{Topic: fitted(n.Topic), Partition: n.Partition, Group: fitted(n.Group)}
}

// distinct keeps the first note of each subject.
func distinct(notes []mirrorcall.Note) []mirrorcall.Note {
	seen := map[meta.Subject]bool{}
	return slices.DeleteFunc(notes, func(n mirrorcall.Note) bool {
		isAgain := seen[subjectOf(n)]
		seen[subjectOf(n)] = true
		return isAgain
	})
}

// storeOmitted stores the notes that the metadata lacks. It comes before the end of their round.
func (k *keeper) storeOmitted(ctx context.Context, l meta.Link, listed []mirrorcall.Note) error {
	image := k.s.o.Quorum.Image()
	var news []controller.Omitted
	for _, n := range listed {
		isRemark := n.Cause == mirrorcall.Limited || n.Cause == mirrorcall.Unsettled
		x := controller.Omitted{Subject: subjectOf(n), Cause: string(cmp.Or(n.Cause, source.Failed)), Text: fitted(n.Text),
			Gone: n.Cause == source.Missing && n.Partition < 0 && n.Group == "" || isRemark}
		if o := image.Omission(l.Name, x.Subject); o == nil || o.Cause != x.Cause || isRemark && o.Text != x.Text {
			news = append(news, x)
		}
	}
	if image.FeatureLevel() < meta.LevelCutover { // the round's count is all that can be stored
		return nil
	}
	for some := range slices.Chunk(news, controller.OmissionsAtOnce) {
		if _, err := k.s.submit(ctx, controller.NoteOmissions{Link: l.Name, Pattern: l.Pattern, Omitted: some}); err != nil {
			return err
		}
	}
	return nil
}

// storeCovered removes the omissions that a round has made good. seen is the metadata from which it took its topics.
func (k *keeper) storeCovered(ctx context.Context, l meta.Link, seen *meta.Image, listed []mirrorcall.Note) error {
	stays := map[meta.Subject]bool{}
	for _, n := range listed {
		stays[subjectOf(n)] = true
	}
	var covered []meta.Subject
	for o := range seen.Omissions(l.Name) {
		// A partition that has diverged is not made good by a round that leaves its whole topic out.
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

// unfollowed are the topics that the source has, and of which the metadata lacks the mirror or a partition.
func unfollowed(image *meta.Image, l meta.Link, v survey, matches func(string, source.Topic) bool) (listed []mirrorcall.Note) {
	for _, name := range v.names() {
		there, here := v.Topics[name], image.Served().TopicByName(name)
		switch isCopied := isCopiedBy(here, l) && here.Mirror.IsStandby(); {
		case !isCopied && matches(name, there):
			listed = append(listed, topicNote(name, source.Errorf(mirrorcall.DeletedHere, "its copy was deleted here")))
		case isCopied && len(here.Partitions) < len(there.Partitions):
			listed = append(listed, topicNote(name, source.Errorf(mirrorcall.FirstCopy, "it has %d partitions at the source, and %d here",
				len(there.Partitions), len(here.Partitions))))
		}
	}
	return listed
}

// returned are the topics of a round that the source did not have at the round before. What it has of them may be old.
func returned(seen *meta.Image, l meta.Link, topics []rounds.Topic) (notes []mirrorcall.Note) {
	for _, t := range topics {
		if o := seen.Omission(l.Name, meta.Subject{Topic: t.Name, Partition: -1}); o != nil && o.Gone {
			notes = append(notes, topicNote(t.Name, source.Errorf(mirrorcall.FirstCopy, "it is back at the source")))
		}
	}
	return notes
}
