package groups

import (
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/cli/command"
)

// offsetRow is a line [GROUP,]TOPIC,PARTITION,OFFSET. Kafka's tool puts the group first where it
// exports several.
type offsetRow struct {
	group, topic, partition, offset string
}

// splitOffsetRow reads from the right: only the name of a group can contain a separator.
func splitOffsetRow(line string) (row offsetRow, ok bool) {
	for _, field := range []*string{&row.offset, &row.partition, &row.topic} {
		line = strings.TrimRight(line, command.CsvCommas) // a spreadsheet may add empty columns
		at := strings.LastIndexAny(line, command.CsvCommas)
		*field = strings.TrimSpace(strings.ReplaceAll(line[at+1:], `"`, ""))
		line = line[:max(at, 0)]
	}
	row.group = strings.TrimSpace(line)
	if g := row.group; len(g) >= 2 && g[0] == '"' && g[len(g)-1] == '"' {
		row.group = strings.ReplaceAll(g[1:len(g)-1], `""`, `"`)
	}
	return row, row.topic != ""
}

// offsetsOfGroup reads the rows that name the group, or no group. Those of another group would
// make this one skip records.
func offsetsOfGroup(text, group string) (map[string]map[int32]int64, error) {
	found := map[string]map[int32]int64{}
	other := ""
	for i, line := range strings.Split(strings.TrimSpace(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || i == 0 && strings.HasPrefix(line, "sep=") {
			continue
		}
		row, ok := splitOffsetRow(line)
		switch {
		case strings.HasPrefix(line, "#") && row.group != group: // a comment
			continue
		case !ok:
			return nil, fmt.Errorf("line %d: expected TOPIC,PARTITION,OFFSET", i+1)
		case i == 0 && strings.EqualFold(row.partition, "partition"): // the names of the columns
			continue
		}
		partition, err := strconv.ParseInt(row.partition, 10, 32)
		at, err2 := strconv.ParseInt(row.offset, 10, 64)
		if command.CmpOr(err, err2) != nil || partition < 0 || at < 0 {
			return nil, fmt.Errorf("line %d: partition and offset must be numbers", i+1)
		}
		if row.group != "" && row.group != group {
			other = row.group
			continue
		}
		if before, twice := found[row.topic][int32(partition)]; twice && before != at {
			return nil, fmt.Errorf("line %d: offset %d for partition %d of %s, and an earlier line has %d: remove one of them",
				i+1, at, partition, command.Clean(row.topic), before)
		}
		command.Put(found, row.topic, int32(partition), at)
	}
	if len(found) == 0 && other != "" {
		return nil, fmt.Errorf("has no row of group %s, only of others, such as %s: to use those, remove their first column",
			command.Clean(group), command.Clean(other))
	}
	return found, nil
}
