package topics

import (
	"fmt"

	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// printShort is a topic in a few lines: one where all is well, and one more for each
// partition that is not, and for each setting of its own.
func (a *App) printShort(t DescribedTopic) error {
	text := fmt.Sprintf("%s: %s with %s",
		display.Clean(t.Topic), units.Plural(len(t.Partitions), "partition"), units.Plural(t.ReplicationFactor, "replica"))
	var records int64
	for _, p := range t.Partitions {
		if p.Start >= 0 && p.End >= 0 {
			records += p.End - p.Start
		}
	}
	text += ", about " + units.Plural(records, "record")
	if t.Bytes != nil {
		text += ", " + t.sizeText()
	}
	if t.Rate != nil {
		text += fmt.Sprintf(", %.1f records/s", *t.Rate)
	}
	if t.MirrorOf != "" {
		text += ", a mirror of link " + display.Clean(t.MirrorOf)
	}
	if t.Closed != "" {
		text += ", closed: " + t.Closed + " to its source"
	}
	if t.Restoring {
		text += ", being restored"
	}
	var trouble []string
	for _, p := range t.Partitions {
		if text := p.judged().DescribeProblem(p.Error); text != "" {
			trouble = append(trouble, fmt.Sprintf("partition %d: %s", p.Partition, text))
		}
	}
	if len(trouble) == 0 {
		text += "; all in sync"
	}
	if more := len(trouble) - display.SomeShown; more > 0 {
		trouble = append(trouble[:display.SomeShown], "and "+units.Plural(more, "more partition"))
	}
	for _, c := range t.Configs {
		if c.Source == "dynamic_topic" {
			trouble = append(trouble, c.Key+"="+display.Clean(display.Deref(c.Value)))
		}
	}
	for _, line := range append(trouble, t.warnPromise()) {
		if line != "" {
			text += "\n  " + line
		}
	}
	_, err := fmt.Fprintln(a.Streams.Out, text)
	return err
}
