package schemaformats

import (
	"holdfast/internal/protocol/avsc"
	"holdfast/internal/protocol/schema"
)

// TolerateFlawsOf validates an Avro draft again as the successor of `latest`, and updates StrictErr. The draft may
// keep the flaws that `latest` was imported with, such as an invalid default. `latest` may be nil.
func (d *Draft) TolerateFlawsOf(latest *schema.Schema, find Find) {
	if d.StrictErr == nil || latest == nil || d.Type != schema.Avro || latest.Type != schema.Avro {
		return
	}
	previous, err := SourceOf(latest, find)
	if err != nil {
		return
	}
	next, err := SourceOf(&schema.Schema{Type: d.Type, Text: d.sentText, References: d.References}, find)
	if err != nil {
		return
	}
	d.StrictErr = nil
	if err := avsc.CheckSuccessor(previous, next); err != nil {
		d.StrictErr = schema.Errorf(schema.InvalidSchema, "Invalid %s schema: %.2000s", d.Type, err)
	}
}

// Warnings returns a message for each thing in the draft that the specification allows but common readers fail on.
// `latest` is the schema of the subject's latest version, or nil. Warnings never prevent a registration.
func (d *Draft) Warnings(latest *schema.Schema, level schema.Level, find Find) []string {
	if d.Type != schema.Avro {
		return nil
	}
	if err := d.restoreTree(find); err != nil {
		return []string{"the schema was not checked for changes that common readers fail on: " + err.Error()}
	}
	warnings := avsc.DefaultWarnings(d.parsed)
	if latest == nil || latest.Type != schema.Avro {
		return warnings
	}
	stored, err := Read(*latest, find)
	if err != nil {
		return append(warnings, "the latest version was not checked for a changed namespace: "+err.Error())
	}
	if level.IsBackward() || !level.IsForward() {
		for _, w := range avsc.NamespaceWarnings(d.parsed, stored.parsed) {
			warnings = append(warnings, "when the new schema (reader) reads the latest version (writer), "+w)
		}
	}
	if level.IsForward() {
		for _, w := range avsc.NamespaceWarnings(stored.parsed, d.parsed) {
			warnings = append(warnings, "when the latest version (reader) reads the new schema (writer), "+w)
		}
	}
	return warnings
}
