package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/leaders"
)

var resetOptions = []string{"to-earliest", "to-latest", "to-current", "to-offset", "shift-by", "to-datetime", "by-duration"}

var errNothingToShift = errors.New("the group has no offset to shift; use --to-offset")

// resetTarget is the target of --reset-offsets: the option that was given, such as "to-offset", and its value.
type resetTarget struct {
	option string
	number int64 // number is an offset, a shift or a timestamp in milliseconds, depending on `option`.
}

func resetTargetOf(line options.Line, now time.Time) (resetTarget, error) {
	option := cmp.Or(line.Among(resetOptions...)...)
	text := line.Value(option)
	switch option {
	case "to-offset", "shift-by":
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return resetTarget{}, fmt.Errorf("--%s %s: expected a whole number", option, text)
		}
		return resetTarget{option, n}, nil
	case "to-datetime":
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07"} {
			if at, err := time.Parse("2006-01-02T15:04:05"+zone, text); err == nil {
				return resetTarget{option, max(at.UnixMilli(), 0)}, nil
			}
		}
		return resetTarget{}, fmt.Errorf("--to-datetime %s: expected a time such as 2026-01-31T12:00:00.000", text)
	case "by-duration":
		back, err := durationMillis(text)
		return resetTarget{option, max(now.UnixMilli()-back, 0)}, err
	}
	return resetTarget{option: option}, nil
}

var isoDuration = regexp.MustCompile(`(?i)^P(?:(\d{1,9})D)?(?:T(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,9}(?:\.\d+)?)S)?)?$`)

func durationMillis(text string) (millis int64, _ error) {
	parts := isoDuration.FindStringSubmatch(text)
	if parts == nil || cmp.Or(parts[1:]...) == "" {
		return 0, fmt.Errorf("--by-duration %s: expected a duration such as PT30M or P1DT12H", text)
	}
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, err := strconv.ParseFloat(cmp.Or(parts[i+1], "0"), 64)
		if err != nil {
			return 0, err
		}
		millis += int64(n * float64(unit.Milliseconds()))
	}
	return millis, nil
}

// topicChoice is a value of --topic, such as "orders" or "orders:0,1". An empty partition list means all
// partitions.
type topicChoice struct {
	name       string
	partitions []int32
}

func parseTopicChoices(texts []string) (all []topicChoice, _ error) {
	for _, text := range texts {
		name, list, hasList := strings.Cut(text, ":")
		choice := topicChoice{name: name}
		if hasList {
			for word := range strings.SplitSeq(list, ",") {
				n, err := strconv.ParseUint(word, 10, 31)
				if err != nil {
					return nil, fmt.Errorf("--topic %s: expected a name, or a name with partitions such as orders:0,1", text)
				}
				choice.partitions = append(choice.partitions, int32(n))
			}
		}
		slices.Sort(choice.partitions)
		choice.partitions = slices.Compact(choice.partitions)
		all = append(all, choice)
	}
	return all, nil
}

// namedPartitions returns the partitions selected by --topic. It fails if any of them does not exist.
func (c *groupsCall) namedPartitions(ctx context.Context) (all []topicPartition, _ error) {
	for _, choice := range c.topics {
		found, err := c.partitionsWhere(ctx, func(t kmsg.MetadataResponseTopic, p kmsg.MetadataResponseTopicPartition) bool {
			return nameOf(t) == choice.name && (len(choice.partitions) == 0 || slices.Contains(choice.partitions, p.Partition))
		})
		if err != nil {
			return nil, err
		}
		if len(found) < max(1, len(choice.partitions)) {
			return nil, fmt.Errorf("topic %s or a named partition of it, which does not exist or is hidden from this user", choice.name)
		}
		all = append(all, found...)
	}
	slices.SortFunc(all, topicPartition.compare)
	return slices.Compact(all), nil
}

func (c *groupsCall) reset(ctx context.Context) error {
	if len(c.line.Among("execute", "dry-run")) == 0 {
		c.Talk("warning: nothing is changed without --execute")
	}
	names, err := c.chosen(ctx)
	if err != nil {
		return err
	}
	moved := table{headings: []heading{{"GROUP", nameWidth}, {"TOPIC", nameWidth}, {"PARTITION", 10}, {"NEW-OFFSET", 0}}}
	for _, name := range names {
		moved.fit(0, name) // Widen the GROUP column even for a group that gets no row.
		if err = c.resetGroup(ctx, name, &moved); err != nil {
			break
		}
	}
	if err == nil || len(moved.rows) > 0 {
		fmt.Fprint(&c.out, "\n", &moved)
	}
	return err
}

func (c *groupsCall) resetGroup(ctx context.Context, name string, moved *table) error {
	switch g, err := c.group(ctx, name); {
	case errors.Is(err, kerr.GroupIDNotFound): // Committing the offsets creates the group.
	case err != nil:
		return err
	case g.State != "Empty":
		fmt.Fprintf(&c.out, "\nError: Assignments can only be reset if the group '%s' is inactive, but the current state is %s.\n",
			display.Clean(name), g.State)
		return nil
	}
	committed, err1 := c.committed(ctx, name)
	partitions, err2 := c.namedPartitions(ctx)
	if c.line.Has("all-topics") {
		partitions = slices.SortedFunc(maps.Keys(committed), topicPartition.compare)
	}
	if err := cmp.Or(err1, err2); err != nil || len(partitions) == 0 {
		return err
	}
	plan, err := c.planReset(ctx, partitions, committed)
	if err == nil && c.line.Has("execute") {
		err = c.retry(ctx, func(ctx context.Context) error { return c.adm.CommitAllOffsets(ctx, name, plan) })
	}
	if err != nil {
		return err
	}
	for _, p := range partitions {
		moved.add(name, p.topic, p.index, plan[p.topic][p.index].At)
	}
	return nil
}

func (c *groupsCall) planReset(ctx context.Context, partitions []topicPartition, committed map[topicPartition]int64) (kadm.Offsets, error) {
	starts, err1 := c.offsetsAt(ctx, partitions, leaders.Start)
	ends, err2 := c.offsetsAt(ctx, partitions, leaders.End)
	known, err := committed, cmp.Or(err1, err2)
	isByTime := c.target.option == "to-datetime" || c.target.option == "by-duration"
	if err == nil && isByTime {
		known, err = c.offsetsAt(ctx, partitions, c.target.number)
	}
	if err != nil {
		return nil, err
	}
	var plan kadm.Offsets
	for _, p := range partitions {
		at, isKnown := known[p]
		switch option := c.target.option; {
		case option == "to-earliest":
			at = starts[p]
		case option == "to-offset":
			at = min(max(c.target.number, starts[p]), ends[p])
		case option == "shift-by" && !isKnown:
			return nil, fmt.Errorf("%s: %w", p, errNothingToShift)
		case option == "shift-by":
			at += min(max(c.target.number, starts[p]-at), ends[p]-at)
		case isByTime && !isKnown:
			fmt.Fprintf(&c.out, "\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n", p.index, p.topic)
			at = ends[p]
		case option == "to-latest" || !isKnown:
			at = ends[p]
		}
		plan.AddOffset(p.topic, p.index, at, -1)
	}
	return plan, nil
}
