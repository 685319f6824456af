package healthcheck

import (
	"slices"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// inUseShown is the number of deleted topics in use that get a line of their own.
const inUseShown = 20

// DeletedInUse warns of the deleted topics that were active until their deletion, and that a client has asked for since.
func DeletedInUse(image *meta.Image) (list []finding.Finding) {
	var others []string
	for _, t := range image.DeletedTopics() {
		switch d, name := t.Deleted, t.PlainName(); {
		case !d.Use.IsInUse():
		case len(list) == inUseShown:
			others = append(others, name)
		default:
			list = append(list, finding.DeletedTopicInUse.Newf("client %q of %s has asked for topic %s, which was written or "+
				"committed to in the hour before its deletion at %s. Its records are kept until %s at most. To bring it back, run `%s`. "+
				"If you meant the deletion, run `%s`", d.Use.ClientID, shell.Visible(string(d.Use.User)), name, utcText(d.At),
				utcText(d.Until), UndeleteCommand(image, t), shell.Holdfast("producer accept").With("--topic", name)))
		}
	}
	if len(others) > 0 {
		list = append(list, finding.DeletedTopicInUse.Newf("clients have also asked for %s. %s", ListNames(others), deletedAdvice))
	}
	return list
}

func utcText(at kafka.Timestamp) string { return time.UnixMilli(int64(at)).UTC().Format(time.RFC3339) }

// UndeleteCommand returns the command that brings the deleted topic back. It gives another name if a topic has had the old one
// since.
func UndeleteCommand(image *meta.Image, t *meta.Topic) string {
	name := t.PlainName()
	command := shell.Holdfast("topic undelete", name)
	if len(slices.Collect(image.DeletedAs(name))) > 1 {
		command = command.With("--id", t.ID.String())
	}
	if t.Deleted.Reused {
		command = command.With("--as", name+"-old")
	}
	return command.String()
}
