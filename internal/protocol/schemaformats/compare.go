package schemaformats

import (
	"fmt"

	"holdfast/internal/protocol/schema"
)

// Compare checks the draft against an older version of its subject, at the compatibility level in c. It returns a
// message for each incompatibility, and no messages if the draft is compatible.
func (d *Draft) Compare(older schema.Version, c schema.Config, find Find) (reasons []string, _ error) {
	if c.Level == schema.None || older.Sum == d.Sum {
		return nil, nil
	}
	old := find(older.ID)
	switch {
	case old == nil:
		return nil, schema.Errorf(schema.InternalError, "the schema of version %d was lost: register it again, or delete the version",
			older.Number)
	case old.Type != d.Type:
		return []string{fmt.Sprintf("version %d is %s, and the new schema is %s", older.Number, old.Type, d.Type)}, nil
	}
	if err := d.restoreTree(find); err != nil {
		return nil, err
	}
	stored, err := Read(*old, find)
	if err != nil {
		return nil, schema.Errorf(schema.InternalError, "version %d cannot be compared: %v", older.Number, err)
	}
	for _, direction := range []struct {
		counts         bool
		reader, writer *Draft
		says           string
	}{
		{c.Level.IsBackward(), d, stored, "the new schema (reader) cannot read version %d (writer)"},
		{c.Level.IsForward(), stored, d, "version %d (reader) cannot read the new schema (writer)"},
	} {
		found := schema.Comparison{IsLenient: c.Policy == schema.Lenient}
		if direction.counts {
			direction.reader.parsed.Reads(direction.writer.parsed, &found)
		}
		if err := found.Err(); err != nil {
			return nil, schema.Errorf(schema.TooLarge, "version %d: %v; split the schema, or set the level NONE", older.Number, err)
		}
		for _, f := range found.Findings {
			reasons = append(reasons, fmt.Sprintf(direction.says, older.Number)+formatFinding(f))
		}
	}
	return reasons, nil
}

func formatFinding(f schema.Finding) string {
	if f.Path == "" {
		return fmt.Sprintf(": %.500s [%s]", f.Text, f.Kind)
	}
	return fmt.Sprintf(" at %.500s: %.500s [%s]", f.Path, f.Text, f.Kind)
}
