package topics

import (
	"fmt"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
)

// ExpiryText says what a change of settings deletes of the records that a topic has now.
func ExpiryText(topic string, e plan.Expiry) string {
	if e.Evicted > 0 {
		return fmt.Sprintf("an unknown number of records of %s, beginning with its %s, because retention.bytes also "+
			"counts the store (`holdfast topic describe` shows the stored sizes)",
			display.Clean(topic), units.Plural(e.Evicted, "evicted record"))
	}
	if e.Records == 0 && e.Unknown != nil {
		return fmt.Sprintf("an unknown number of records of %s", display.Clean(topic))
	}
	text := fmt.Sprintf("%s %s of %s", about(e.AtMost), units.Plural(e.Records, "existing record"), display.Clean(topic))
	var details []string
	if e.Most > e.Records {
		details = append(details, fmt.Sprintf("up to %d if the oldest are the smallest", e.Most))
	}
	if e.BackfillStays > 0 {
		details = append(details, "backfilled ones expire only "+units.Duration(e.BackfillStays)+" after they were written")
	}
	details = append(details, unreadTexts(e.Unread)...)
	if len(details) > 0 {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	return text
}

// unreadTexts describes the first few groups, and counts the others.
func unreadTexts(groups []plan.Unread) (details []string) {
	const shown = 5
	for _, g := range groups[:min(shown, len(groups))] {
		details = append(details, fmt.Sprintf("%s unread by group %s", unreadCount(g), display.Clean(g.Group)))
	}
	if more := len(groups) - shown; more > 0 {
		details = append(details, units.PluralAs(more, "more group has", "more groups have")+" unread records there")
	}
	return details
}

func unreadCount(u plan.Unread) string {
	switch {
	case u.Most <= u.Records:
		return fmt.Sprint(u.Records)
	case u.Records == 0:
		return fmt.Sprintf("up to %d", u.Most)
	}
	return fmt.Sprintf("%d or up to %d", u.Records, u.Most)
}

// limitText says which records a limit deletes, soon and for ever.
func limitText(l plan.Limit, w plan.RetentionWait) string {
	deleted := "are permanently deleted, whether groups have read them or not"
	if len(w.Groups) > 0 {
		deleted = "are permanently deleted, except those that wait for " + plan.GroupsText(w.Groups)
	}
	switch l.Key {
	case config.GroupsKey:
		return fmt.Sprintf("%s: records and tombstones no longer wait for %s", l.Key, plan.GroupsText(l.Groups))
	case config.GroupsMaxKey:
		return fmt.Sprintf("%s=%d: records older than %s no longer wait for %s", l.Key, l.Age.Milliseconds(), units.Duration(l.Age),
			plan.GroupsText(l.Groups))
	case plan.AgeKey:
		return fmt.Sprintf("retention.ms=%d: records older than %s %s", l.Age.Milliseconds(), units.Duration(l.Age), deleted)
	case plan.SizeKey:
		return fmt.Sprintf("retention.bytes=%d: the oldest records of a partition above %s %s", l.Size, units.Size(l.Size), deleted)
	}
	return fmt.Sprintf("cleanup.policy=%s: records beyond retention.ms and retention.bytes are permanently deleted",
		display.Clean(l.Policy))
}

// allowLosses says what the changes delete. Where that is something that exists now it is
// counted, and a person is asked; a script is warned, and goes on. With --keep-records the changes are refused.
func (a *App) allowLosses(topics []plan.TopicAlteration, o TopicAlter) error {
	var all []string
	w := a.warner()
	for _, p := range topics {
		w.alteration(p)
		topic := p.Topic
		if p.Compaction != nil {
			if loss := a.compactionText(topic, *p.Compaction); loss != "" {
				all = append(all, loss)
			}
		}
		if p.DeletesEvicted {
			all = append(all, "any records of "+display.Clean(topic)+" that were evicted to the store")
		}
		if p.Expiry.Records > 0 || p.Expiry.Unknown != nil {
			all = append(all, ExpiryText(topic, p.Expiry))
		}
	}
	if len(all) == 0 {
		return nil
	}
	if o.keepRecords {
		return failure.WithFix(fmt.Errorf("nothing was changed, because the file would permanently delete %s", strings.Join(all, "; ")),
			"Correct the file. If you want the deletion, make that change with `holdfast topic alter` first.")
	}
	return a.Allow(o.yes || o.dryRun, fmt.Sprintf("This permanently deletes %s on %s.", strings.Join(all, "; "), a.Target))
}

// Allow asks a person. A script is warned, and goes on.
func (a *App) Allow(yes bool, question string) error {
	if yes || !a.Streams.InTTY {
		a.Talk("warning: %s", question)
		return nil
	}
	return a.Confirm(false, question)
}

// about is the word before a number of records that is counted by offsets. Compaction leaves offsets
// without a record.
func about(atMost bool) string {
	if atMost {
		return "at most"
	}
	return "about"
}
