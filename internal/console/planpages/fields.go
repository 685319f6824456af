package planpages

import (
	"strconv"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/ops/failure"
)

// parseCount parses a positive integer that fits in `bits` bits. An empty field returns -1, which selects the
// broker's default.
func parseCount(label, text string, bits int) (int64, error) {
	if text = strings.TrimSpace(text); text == "" {
		return -1, nil
	}
	n, err := strconv.ParseInt(text, 10, bits)
	if err != nil || n < 1 {
		return 0, failure.Usagef("%s: expected a number from 1 to %d, or nothing, but got %q", label, 1<<(bits-1)-1, text)
	}
	return n, nil
}

// parseSettings parses topic settings given as one KEY=VALUE pair per line.
func parseSettings(text string) (map[string]*string, error) {
	settings := map[string]*string{}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch {
		case !ok || key == "":
			return nil, failure.Usagef("settings: expected KEY=VALUE, for example retention.ms=7d, but got %q", line)
		case settings[key] != nil:
			return nil, failure.Usagef("settings: %q is there twice", key)
		}
		value, err := config.PlainValue(key, value)
		if err != nil {
			return nil, failure.Usagef("settings: %w", err)
		}
		settings[key] = &value
	}
	return settings, nil
}

// parsePartitions parses a comma-separated list of partitions, such as "0,3". An empty field returns nil, which
// means all partitions. A lone comma is an error.
func parsePartitions(text string) (list []int32, err error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	for word := range strings.SplitSeq(text, ",") {
		n, err := strconv.ParseUint(strings.TrimSpace(word), 10, 31)
		if err != nil {
			return nil, failure.Usagef("partitions: expected numbers such as 0,3, or nothing, but got %q", text)
		}
		list = append(list, int32(n))
	}
	return list, nil
}
