package groups

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// offsetRow is one line of an offsets file, in the form [GROUP,]TOPIC,PARTITION,OFFSET. Kafka's tool adds the GROUP
// column when it exports several groups.
type offsetRow struct {
	group, topic, partition, offset string
}

// splitOffsetRow parses one line of an offsets file, and reports whether the line is valid. The last separator
// character in the line is used as the CSV delimiter, because only the group name, which comes first, can contain
// other separator characters.
func splitOffsetRow(line string) (row offsetRow, ok bool) {
	at := strings.LastIndexAny(line, command.CsvCommas)
	if at < 0 {
		return row, false
	}
	r := csv.NewReader(strings.NewReader(line))
	r.Comma, r.TrimLeadingSpace = rune(line[at]), line[at] != '\t'
	fields, err := r.Read()
	for len(fields) > 0 && fields[len(fields)-1] == "" { // A spreadsheet may add empty trailing columns.
		fields = fields[:len(fields)-1]
	}
	if len(fields) == 3 {
		fields = slices.Insert(fields, 0, "")
	}
	if err != nil || len(fields) != 4 {
		return row, false
	}
	if line[0] != '"' {
		fields[0] = strings.TrimSpace(fields[0])
	}
	row = offsetRow{fields[0], strings.TrimSpace(fields[1]), strings.TrimSpace(fields[2]), strings.TrimSpace(fields[3])}
	return row, row.topic != ""
}

// offsetsOfGroup parses an offsets file and returns the offsets by topic and partition. It uses only the rows that
// name `group` or no group at all, because another group's offsets would make this group skip records.
func offsetsOfGroup(text, group string, say func(format string, args ...any)) (map[string]map[int32]int64, error) {
	found := map[string]map[int32]int64{}
	var other string
	var skipped []int // skipped holds the line numbers of the rows of other groups.
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || len(found) == 0 && strings.HasPrefix(line, "sep=") {
			continue
		}
		row, ok := splitOffsetRow(line)
		switch {
		case strings.HasPrefix(line, "#") && row.group != group: // The line is a comment.
			continue
		case !ok:
			return nil, fmt.Errorf("line %d: expected TOPIC,PARTITION,OFFSET", i+1)
		case len(found) == 0 && strings.EqualFold(row.partition, "partition"): // The line is a header with the column names.
			continue
		}
		partition, err := strconv.ParseInt(row.partition, 10, 32)
		at, err2 := strconv.ParseInt(row.offset, 10, 64)
		if display.CmpOr(err, err2) != nil || partition < 0 || at < 0 {
			return nil, fmt.Errorf("line %d: partition and offset must be numbers", i+1)
		}
		if row.group != "" && row.group != group {
			other, skipped = cmp.Or(other, row.group), append(skipped, i+1)
			continue
		}
		if before, twice := found[row.topic][int32(partition)]; twice && before != at {
			return nil, fmt.Errorf("line %d: offset %d for partition %d of %s, and an earlier line has %d: remove one of them",
				i+1, at, partition, display.Clean(row.topic), before)
		}
		display.Put(found, row.topic, int32(partition), at)
	}
	if len(found) == 0 && other != "" {
		return nil, fmt.Errorf("has no row of group %s, only of others, such as %s: to use those, remove their first column",
			display.Clean(group), display.Clean(other))
	}
	if len(skipped) > 0 {
		say("%s left out, such as line %d, of group %s",
			units.PluralAs(len(skipped), "row of another group is", "rows of other groups are"), skipped[0], display.Clean(other))
	}
	return found, nil
}
