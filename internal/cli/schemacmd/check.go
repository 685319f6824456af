package schemacmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/scan"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/units"
)

const checkLong = `Read a topic up to where it ends now, and ask the cluster's registry for each schema id in its keys,
values and id headers, and for all that these schemas refer to. Run it after a forced recovery, a
restore or a fail-over. It decodes no record, joins no group, and needs the Read permission on the
topic.

It also counts the keys and values that the validation of schema ids would refuse, by the topic's
subject name strategies. These counts do not change the exit status.

The exit status is 10 if an id is missing, and else 11 if something could not be read or asked.
At most 10,000 ids of keys and as many of values are checked.`

func (a *app) checkCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "check TOPIC", Short: "Find the records whose schema is missing", Long: checkLong,
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteTopics, Example: "  holdfast schema check orders"}
	onlyValues := cmd.Flags().Bool("values-only", false, "pass over the keys: a large binary number looks as if it had an id")
	return a.withFlags(cmd, func(args []string) error {
		parts := []schemainfo.Part{schemainfo.Value, schemainfo.Key}
		if *onlyValues {
			parts = parts[:1]
		}
		return a.withCluster(cmd, func(ctx context.Context) error { return a.check(ctx, args[0], parts) })
	})
}

type checkedTopic struct {
	Topic string `json:"topic"`
	schemainfo.CheckResult
	Validation []schemainfo.Validation `json:"validation"`
}

func (a *app) check(ctx context.Context, topic string, parts []schemainfo.Part) error {
	t, err := scan.OpenTopic(ctx, a.Client, topic)
	if err != nil {
		return err
	}
	// Only a missing registry is fatal here. Any other error recurs for each schema id, and is reported there.
	if err := a.registry().Get(ctx, "/", new(any)); errors.Is(err, ops.ErrNoSuchReport) {
		return err
	}
	a.NoAnswerTimer.Stop()
	spans, _ := scan.Begin(ctx, t, scan.Start{Partitions: slices.Sorted(maps.Keys(t.Partitions))}) // Check reports the errors.
	if text := ops.DownloadText(ctx, a.Conn, t.ID, scan.Evicted(ctx, t, spans)); text != "" {
		a.Say("the check makes the brokers download %s; Ctrl-C ends it", text)
	}
	slow := a.Streams.Clock.AfterFunc(ops.WaitNoticeDelay, func() { a.Say("reading all records of %s; Ctrl-C ends that", topic) })
	c := checkedTopic{Topic: topic, CheckResult: a.registry().Check(ctx, t, slices.Sorted(maps.Keys(t.Partitions)), parts)}
	for _, rule := range config.SubjectStrategies(a.settingsOf(ctx, topic)).Rules(topic) {
		if slices.Contains(parts, rule.Part) {
			c.Validation = append(c.Validation, a.registry().Validate(ctx, c.CheckResult, rule))
		}
	}
	slow.Stop()
	switch err := a.Show(c, c.write); {
	case err != nil:
		return err
	case c.State == schemainfo.Missing:
		return command.Exit(command.ExitBad)
	case c.State == schemainfo.Unknown:
		return command.Exit(command.ExitUnknown)
	}
	return nil
}

// settingsOf returns no settings to a user who may not read them. The default strategy then applies, and the output names it.
func (a *app) settingsOf(ctx context.Context, topic string) map[string]string {
	settings := map[string]string{}
	for _, t := range ops.TopicSettings(ctx, a.Client, []string{topic}) {
		for _, c := range t.Configs {
			settings[c.Key] = c.MaybeValue()
		}
	}
	return settings
}

func writeValidation(p *connect.Page, v schemainfo.Validation) {
	var reasons []string
	if v.WithoutID > 0 {
		reasons = append(reasons, fmt.Sprintf("%d without an id", v.WithoutID))
	}
	if len(v.RefusedIDs) > 0 {
		reasons = append(reasons, fmt.Sprintf("%d with an id that does not fit, such as %s", v.Refused-v.WithoutID, v.RefusedIDs[0]))
	}
	if v.Refused > 0 {
		p.Line("Validating %ss by %s would refuse %s.", v.Part, v.Strategy, strings.Join(reasons, ", and "))
	}
	if v.Unknown != "" {
		p.Line("It is unknown whether validation would accept the ids of all %ss: %s", v.Part, v.Unknown)
	}
}

func (c checkedTopic) write(p *connect.Page, _ bool) {
	var rows [][]any
	counts, lacksKey := map[schemainfo.State]int{}, false
	for _, u := range c.Uses {
		counts[u.State]++
		lacksKey = lacksKey || u.State == schemainfo.Missing && u.Part == schemainfo.Key
		rows = append(rows, []any{u.ID, string(u.Part), u.Records, u.Partition, u.Offset, string(u.State), display.Dash(u.Reason)})
	}
	p.Grid([]any{"ID", "IN", "RECORDS", "PARTITION", "FIRST-OFFSET", "STATE", "REASON"}, rows)
	for _, text := range c.Unchecked {
		p.Line("unknown: %s", text)
	}
	p.Line("%s: %s read; of the ids %d resolved, %d missing, %d unknown",
		c.Topic, units.Plural(c.Records, "record"), counts[schemainfo.Resolved], counts[schemainfo.Missing], counts[schemainfo.Unknown])
	for _, v := range c.Validation {
		writeValidation(p, v)
	}
	if c.State == schemainfo.Missing {
		p.Line("A schema that was first registered here gets its id back when it is registered again, by its producer or from its file.")
		p.Line("The ids of another registry come with \"holdfast schema import\".")
	}
	if lacksKey {
		p.Line("If the keys are binary numbers, they only look as if they had ids: add --values-only.")
	}
}
