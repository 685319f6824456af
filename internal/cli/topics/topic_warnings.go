package topics

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
)

// warner prints the warnings of plans. A warning that several topics share is printed once.
type warner struct {
	*App
	printed map[string]bool
}

func (a *App) warner() warner { return warner{a, map[string]bool{}} }

func (w warner) warn(format string, args ...any) {
	if text := display.Clean(fmt.Sprintf(format, args...)); !w.printed[text] {
		w.printed[text] = true
		w.Talk("warning: %s", text)
	}
}

func (w warner) gaps(g plan.Gaps) {
	if g.Unknown != nil {
		w.warn("some effects of this change are unknown: %v", g.Unknown)
	}
	if len(g.Unchecked) > 0 {
		w.warn("not checked: %s", strings.Join(g.Unchecked, "; "))
	}
}

func (w warner) settings(topic string, s plan.SettingWarnings) {
	for _, c := range s.Costs {
		w.warn("%s=%s: %s", c.Key, c.Value, c.Why)
	}
	for _, rack := range s.UnknownRacks {
		w.warn("%s: no running broker has the rack %q, so check the name; `holdfast cluster info` shows the racks",
			config.LeaderRacksKey, rack)
	}
	for _, text := range s.Schemas {
		w.warn("%s", text)
	}
	for _, key := range s.Ignored {
		w.warn("%s has no effect in Holdfast: %s", key.Name, key.Ignored)
	}
	for _, group := range s.Missing {
		w.warn("%s: there is no group %q yet. Retention deletes nothing until it commits, so check the name", topic, group)
	}
}

func (w warner) creation(c plan.Creation) {
	for _, t := range c.Topics {
		if t.Refusal == nil {
			w.settings(t.Topic, c.SettingWarnings)
		}
		w.fromBrokers(t.Topic, t.Copies.Warning)
	}
	w.warnOneCopy(c.Brokers)
}

func (w warner) fromBrokers(topic, warning string) {
	if warning != "" {
		w.warn("%s: %s", topic, warning)
	}
}

func (w warner) alteration(t plan.TopicAlteration) {
	w.settings(t.Topic, t.SettingWarnings)
	for _, l := range t.Limits {
		w.warn("%s: %s", t.Topic, limitText(l, t.Waiting))
	}
	for _, key := range t.Sooner {
		effect := "older values of a key are removed sooner, so a consumer that lags may get only the newest one"
		if key == plan.TombstonesKey {
			effect = "tombstones are removed sooner, so a consumer that lags may not learn that a key was deleted"
		}
		w.warn("%s: %s: %s", t.Topic, key, effect)
	}
	for _, key := range t.Idle {
		w.warn("%s: %s has no effect while cleanup.policy is compact; use compact,delete", t.Topic, key)
	}
	if t.Compaction != nil {
		w.warn("%s: cleanup.policy=compact: only the newest record of each key is kept. Records without a key stay, "+
			"but new ones are refused", t.Topic)
		if errors.Is(t.Compaction.Unknown, t.Unknown) {
			t.Unknown = nil // compactionText prints it.
		}
	}
	w.streams(t.Topic, t.Streams)
	w.gaps(t.Gaps)
}

// growth leaves the brokers' own warning to the caller, because other changes of the same command can outdate it.
func (w warner) growth(g plan.Growth) {
	for _, t := range g.Topics {
		if t.IsCompacted {
			w.warn("%s is compacted, and more partitions move keys: a new value or a tombstone does not remove "+
				"the old value in another partition", t.Topic)
		}
		for _, warning := range t.Skips {
			w.warn("%s: %s", t.Topic, warning)
		}
		w.streams(t.Topic, t.Streams)
	}
	w.gaps(g.Gaps)
}

// confirmGrowth asks before new partitions stop a streams application. A script needs --yes, because they cannot be removed.
func (a *App) confirmGrowth(stopped []string, yes bool) error {
	if len(stopped) == 0 {
		return nil
	}
	return a.Confirm(yes, fmt.Sprintf("The new partitions on %s stop the streams %s, and cannot be removed.",
		a.Target, plan.GroupsText(stopped)))
}

func (w warner) streams(topic string, uses []plan.StreamsUse) {
	for _, use := range uses {
		w.warn("%s: %s", topic, use)
	}
}

func (w warner) trim(t plan.Trim, force bool) {
	if t.LikelyRefusal != nil {
		w.warn("%v", t.LikelyRefusal)
	}
	if text := t.ImpactText(); text != "" && force {
		w.warn("%s. With --force they are deleted all the same", text)
	} else if text != "" {
		w.warn("%s. Without --force, the brokers refuse to delete what waits for a group", text)
	}
	w.unread(t.Topic, slices.DeleteFunc(slices.Clone(t.Unread), func(u plan.Unread) bool { return slices.Contains(t.Impact.Unread, u) }))
	w.streams(t.Topic, t.Streams)
	w.gaps(t.Gaps)
}

func (w warner) deletion(d plan.Deletion) {
	for _, m := range d.Mirrors {
		if d.Undo.IsKept() {
			w.Say("%s. While the deleted mirror is kept, a new copy gets them, and `%s` shows those that the source needs", m, m.Command())
		} else {
			w.Say("warning: %s. They go with the mirror; before that, `%s` shows those that the source needs", m, m.Command())
		}
	}
	for _, t := range d.Topics {
		if t.LikelyRefusal != nil {
			w.warn("%v", t.LikelyRefusal)
		}
		w.unread(t.Topic, t.Unread)
		w.streams(t.Topic, t.Streams)
	}
	w.gaps(d.Gaps)
}

func (w warner) unread(topic string, groups []plan.Unread) {
	if len(groups) > 0 {
		w.warn("%s: this deletes records that consumers have not read (%s)", topic, strings.Join(unreadTexts(groups), ", "))
	}
}
