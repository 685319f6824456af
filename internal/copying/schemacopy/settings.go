package schemacopy

import (
	"cmp"
	"fmt"

	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/schema"
)

// Settings returns the settings of a subject, or the global ones, and whether the inventory has that subject. The global
// settings always exist.
func (h Inventory) Settings(subject string) (schema.Settings, bool) {
	s := h.subjects[subject]
	return s.Settings, len(s.Versions) > 0 || subject == schema.Global
}

// OtherSetting is a setting that decides which schemas can be registered, and that a copy of a registry has not taken.
type OtherSetting struct {
	Name           string // Name says which setting of which subject it is.
	Original, Copy string // Original and Copy are the values, or "not set".
	command        string // command gives the copy the original's value. It is empty if the original has none.
}

// String describes the setting to the operator of the copy.
func (o OtherSetting) String() string {
	text := fmt.Sprintf("%s was %s, and is %s here", o.Name, o.Original, o.Copy)
	if o.command != "" {
		text += "; `" + o.command + "` sets it"
	}
	return text
}

// OtherSettings compares the settings of a subject, or the global ones, in a registry and its copy.
func OtherSettings(subject string, original, copied schema.Settings) (list []OtherSetting) {
	owner, args := fmt.Sprintf("subject %.300q", subject), []string{subject}
	defaults := schema.Settings{}
	if subject == schema.Global {
		owner, args = "the schema registry", nil
		defaults = schema.Settings{Config: schema.Config{Level: schema.Backward, Policy: schema.Strict}, Mode: schema.ReadWrite}
	}
	add := func(what, command, flag, was, is string) {
		o := OtherSetting{Name: "the " + what + " of " + owner, Original: cmp.Or(was, "not set"), Copy: cmp.Or(is, "not set")}
		if was != "" {
			o.command = shell.Holdfast(command, args...).With(flag, was).String()
		}
		if was != is {
			list = append(list, o)
		}
	}
	add("compatibility level", "schema compatibility", "--set", string(cmp.Or(original.Level, defaults.Level)),
		string(cmp.Or(copied.Level, defaults.Level)))
	add("compatibility policy", "schema compatibility", "--policy", string(cmp.Or(original.Policy, defaults.Policy)),
		string(cmp.Or(copied.Policy, defaults.Policy)))
	add("mode", "schema mode", "--set", string(cmp.Or(original.Mode, defaults.Mode)), string(cmp.Or(copied.Mode, defaults.Mode)))
	return list
}

func textsOf(list []OtherSetting) (texts []string) {
	for _, o := range list {
		texts = append(texts, o.String())
	}
	return texts
}

// UnmergedSettings describes the settings in `from` that a merge leaves out: the global mode, and whatever
// the registry with this inventory has already.
func (h Inventory) UnmergedSettings(from []schema.Subject) (texts []string) {
	for _, s := range from {
		here, exists := h.Settings(s.Name)
		if s.Name == schema.Global && here.Config == (schema.Config{}) {
			here.Config = s.Settings.Config
		}
		if exists {
			texts = append(texts, textsOf(OtherSettings(s.Name, s.Settings, here))...)
		}
	}
	return texts
}

// OtherGlobalSettings describes the global settings that the last Sync has not taken from the snapshot.
func (f *Syncer) OtherGlobalSettings(there *Snapshot) []string {
	for _, s := range there.Subjects {
		if s.Name != schema.Global {
			continue
		}
		here, _ := f.held.Settings(schema.Global)
		if f.needsMerge(s) {
			here.Config = s.Settings.Config
		}
		return textsOf(OtherSettings(schema.Global, s.Settings, here))
	}
	return nil
}
