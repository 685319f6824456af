package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops/display"
)

var groupsOptions = options.Spec{
	"bootstrap-server": options.One, "command-config": options.One, "timeout": options.One,
	"list": options.Flag, "describe": options.Flag, "delete": options.Flag, "reset-offsets": options.Flag, "delete-offsets": options.Flag,
	"group": options.Many, "all-groups": options.Flag, "topic": options.Many, "all-topics": options.Flag,
	"state": options.Optional, "type": options.Optional, "members": options.Flag, "offsets": options.Flag,
	"execute": options.Flag, "dry-run": options.Flag, "to-earliest": options.Flag, "to-latest": options.Flag, "to-current": options.Flag,
	"to-offset": options.One, "shift-by": options.One, "to-datetime": options.One, "by-duration": options.One,
	// These options are parsed only so that they can be rejected with a hint.
	"verbose": options.Flag, "export": options.Flag, "from-file": options.One,
}

var groupsActions = map[string]func(*groupsCall, context.Context) error{
	"list": (*groupsCall).list, "describe": (*groupsCall).describe, "delete": (*groupsCall).delete,
	"reset-offsets": (*groupsCall).reset, "delete-offsets": (*groupsCall).deleteOffsets,
}

// groupsCall holds the options and the output of one run of kafka-consumer-groups.
type groupsCall struct {
	*session
	line   options.Line
	adm    *kadm.Client
	topics []topicChoice
	target resetTarget
	out    strings.Builder
}

func (t *tool) groups(ctx context.Context, args []string) error {
	line, err := t.parse(groupsOptions, args)
	if err != nil {
		return err
	}
	action, err1 := groupsActionOf(line)
	topics, err2 := parseTopicChoices(line.Values("topic"))
	target, err3 := resetTargetOf(line, t.Streams.Clock.Now())
	timeout, err4 := line.Int("timeout", int32(requestTimeout.Milliseconds()))
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return err
	}
	s, err := t.admin(line)
	if err != nil {
		return err
	}
	defer s.close()
	s.timeout = time.Duration(timeout) * time.Millisecond
	c := &groupsCall{session: s, line: line, adm: kadm.NewClient(s.client), topics: topics, target: target}
	if _, err = s.awaitMetadata(ctx, noTopics); err == nil {
		err = groupsActions[action](c, ctx)
	}
	// Kafka's tool exits with status 0 on these errors, and scripts look for this line instead.
	if err != nil && !errors.Is(err, errNothingToShift) {
		fmt.Fprintf(&c.out, "\nError: Executing consumer group command failed due to %s\n", display.Clean(withException(err).Error()))
		t.Talk("error: %v", withException(err))
		err = nil
	}
	return errors.Join(err, t.print("%s", &c.out))
}

// exactlyOne returns an error unless exactly one of the named options was given.
func exactlyOne(line options.Line, names ...string) error {
	if len(line.Among(names...)) != 1 {
		return fmt.Errorf("the command must include exactly one of --%s", strings.Join(names, ", --"))
	}
	return nil
}

// groupsActionOf returns the action that the command line selects, and checks that the other options fit it.
func groupsActionOf(line options.Line) (action string, err error) {
	actions := []string{"list", "describe", "delete", "reset-offsets", "delete-offsets"}
	if err := cmp.Or(line.Require("bootstrap-server"), exactlyOne(line, actions...)); err != nil {
		return "", err
	}
	if given := line.Among("verbose", "export", "from-file"); len(given) > 0 {
		return "", unsupportedError("kafka-consumer-groups --"+given[0], "group describe", "group seek")
	}
	switch action = line.Among(actions...)[0]; action {
	case "list":
		return action, cmp.Or(line.Exclude(action, "group", "topic"), checkFilter(line, "type", "classic", "consumer", "streams"),
			checkFilter(line, "state", "stable", "empty", "dead", "preparingrebalance", "completingrebalance", "assigning", "reconciling",
				"notready"))
	case "describe":
		err = cmp.Or(line.Exclude(action, "topic"), line.Exclude("state", "members", "offsets"), line.Exclude("members", "offsets"))
		if line.Value("state") != "" {
			err = errors.New("with --describe, --state takes no value")
		}
	case "delete":
		err = line.Exclude(action, "topic", "dry-run")
	case "delete-offsets":
		err = cmp.Or(line.Require("group", "topic"), line.Exclude(action, "dry-run"))
		if len(line.Values("group")) > 1 {
			err = errors.New("--delete-offsets takes one --group")
		}
	default:
		err = cmp.Or(exactlyOne(line, "topic", "all-topics"), exactlyOne(line, resetOptions...), line.Exclude("execute", "dry-run"))
	}
	return action, cmp.Or(err, exactlyOne(line, "group", "all-groups"))
}

// filterOf returns the comma-separated values of --state or --type, in lower case.
func filterOf(line options.Line, option string) []string {
	return strings.Fields(strings.ReplaceAll(strings.ToLower(line.Value(option)), ",", " "))
}

func checkFilter(line options.Line, option string, valid ...string) error {
	for _, word := range filterOf(line, option) {
		if !slices.Contains(valid, word) {
			return fmt.Errorf("--%s %s: expected some of %s", option, word, strings.Join(valid, ", "))
		}
	}
	return nil
}

// groupTypes maps the group types that the tool lists to their display names; share groups are excluded. Brokers
// that predate group types report "". Unlike Kafka's tool, this one also lists streams groups.
var groupTypes = map[string]string{"classic": "Classic", "consumer": "Consumer", "streams": "Streams", "": "Unknown"}

func (c *groupsCall) consumerGroups(ctx context.Context) ([]kmsg.ListGroupsResponseGroup, error) {
	q := kmsg.NewPtrListGroupsRequest()
	q.StatesFilter, q.TypesFilter = filterOf(c.line, "state"), filterOf(c.line, "type")
	found, err := c.listGroups(ctx, q)
	return slices.DeleteFunc(found, func(g kmsg.ListGroupsResponseGroup) bool {
		return groupTypes[strings.ToLower(g.GroupType)] == "" || !slices.Contains([]string{"", "consumer", "streams"}, g.ProtocolType)
	}), err
}

// listGroups returns the groups of all brokers, sorted by id. It fails unless every broker responds.
func (s *session) listGroups(ctx context.Context, q *kmsg.ListGroupsRequest) (found []kmsg.ListGroupsResponseGroup, _ error) {
	err := s.retry(ctx, func(ctx context.Context) error {
		answer, err := q.RequestWith(ctx, cancelableRequestor{s.client})
		if err != nil {
			return err
		}
		found = answer.Groups
		return errorForCode(answer.ErrorCode, nil)
	})
	slices.SortFunc(found, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	return found, err
}

// chosen returns the sorted ids of the groups selected by --group or --all-groups.
func (c *groupsCall) chosen(ctx context.Context) (names []string, _ error) {
	if !c.line.Has("all-groups") {
		return slices.Compact(slices.Sorted(slices.Values(c.line.Values("group")))), nil
	}
	found, err := c.consumerGroups(ctx)
	for _, g := range found {
		names = append(names, g.Group)
	}
	return names, err
}

func (c *groupsCall) list(ctx context.Context) error {
	found, err := c.consumerGroups(ctx)
	if err != nil {
		return err
	}
	shown := c.line.Among("type", "state")
	if len(shown) == 0 {
		for _, g := range found {
			fmt.Fprintln(&c.out, display.Clean(g.Group))
		}
		return nil
	}
	const gap = 10
	list := table{headings: []heading{{"GROUP", nameWidth + gap}}}
	for _, name := range shown {
		list.headings = append(list.headings, heading{strings.ToUpper(name), 20})
	}
	for _, g := range found {
		cells := map[string]string{"type": groupTypes[strings.ToLower(g.GroupType)], "state": g.GroupState}
		row := []any{g.Group + strings.Repeat(" ", gap)}
		for _, name := range shown {
			row = append(row, cells[name])
		}
		list.add(row...)
	}
	fmt.Fprint(&c.out, &list)
	return nil
}
