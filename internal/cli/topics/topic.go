package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/protocol/kafka"
)

func (a *App) topicCommand() *cobra.Command {
	return command.Parent("topic", "Create, list, describe, alter, trim, compact, delete and undelete topics", []string{"topics", "t"},
		a.topicCreateCommand(), a.topicListCommand(), a.topicDescribeCommand(), a.topicAlterCommand(), a.topicApplyCommand(),
		a.topicAddPartitionsCommand(), topicMoveCommand(a), topicElectCommand(a), a.topicTrimCommand(),
		a.topicCompactCommand(), topicDeleteCommand(a), topicUndeleteCommand(a), topicPurgeCommand(a), a.topicRecoverCommand(),
		a.topicEraseCommand(), a.topicAccountCommand())
}

// topicResult is what became of one topic, as create, alter, trim and delete
// report it.
type topicResult struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition,omitempty"`
	Result    string `json:"result"` // created, exists, altered, unchanged, trimmed, deleted, would-..., failed
	Detail    string `json:"detail,omitempty"`
	Error     string `json:"error,omitempty"`
	// ID and KeptUntil are of a topic that is deleted and kept, or was.
	ID        string          `json:"id,omitempty"`
	KeptUntil kafka.Timestamp `json:"kept_until_ms,omitempty"`
	// Cluster is where it was done, for what deletes or moves: its profile and address.
	Cluster string `json:"cluster,omitempty"`
	// Extra holds the settings that the topic has and the files of `topic apply` lack.
	Extra map[string]string `json:"extra_configs,omitempty"`
}

// nothingChanged ends the output of a command that has made none of its changes, because one was refused.
const nothingChanged = "nothing was changed"

// harmless are results that took nothing away.
var harmless = []string{"created", "would-create", "would-compact", "unchanged", "nothing-to-do", "failed"}

// resultsHere are results that name the cluster: one that was not meant is noticed.
func (a *App) resultsHere(list []topicResult, firstErr error) error {
	for i := range list {
		if !slices.Contains(harmless, list[i].Result) {
			list[i].Cluster = a.Target
		}
	}
	return a.results(list, firstErr)
}

// results prints what became of each topic, errors on stderr with their fix, and
// fails when one of them failed.
func (a *App) results(list []topicResult, firstErr error) error {
	_, err := command.PrintOutcomes(a, list, func(r topicResult) command.Outcome {
		name := r.Topic
		if r.Partition != nil {
			name += fmt.Sprintf("/%d", *r.Partition)
		}
		return command.Outcome{Name: name, Result: r.Result, Detail: r.Detail, Cluster: r.Cluster, Failure: r.Error}
	})
	if err != nil || firstErr == nil {
		return err
	}
	var f *failure.Failure
	if errors.As(connect.Explain(nil, a.Needs.Explain(ops.WithoutMessage(firstErr))), &f) && f.Fix != "" {
		a.Talk("  %s", strings.ReplaceAll(f.Fix, "\n", "\n  "))
	}
	return command.Exit(command.ExitFailed)
}

// failed is the result of a topic that an error met.
func failed(topic string, err error, message string) topicResult {
	return topicResult{Topic: topic, Result: "failed", Error: display.Detailed(err, message)}
}

// settingFlags reads -c and --set: KEY=VALUE.
func settingFlags(list []string) (map[string]*string, error) {
	settings := make(map[string]*string, len(list))
	for _, item := range list {
		key, value, ok := strings.Cut(item, "=")
		if !ok || key == "" {
			return nil, failure.Usagef("%q: expected KEY=VALUE, for example retention.ms=7d", item)
		}
		value, err := command.SettingValue(key, value)
		if err != nil {
			return nil, err
		}
		if earlier := settings[key]; earlier != nil && *earlier != value {
			return nil, failure.Usagef("%s is set twice, to different values; give only one", display.Clean(key))
		}
		settings[key] = &value
	}
	return settings, nil
}

// convertedText lists the settings that were typed with a unit, with the numbers that were sent for them.
func convertedText(typed []string, sent map[string]*string) (text string) {
	for _, key := range slices.Sorted(maps.Keys(sent)) {
		if pair := key + "=" + *sent[key]; !slices.Contains(typed, pair) {
			text += ", " + display.Clean(pair)
		}
	}
	return text
}

// warnOneCopy says what -r 1 costs where there are brokers for more.
func (a *App) warnOneCopy(brokers int) {
	if brokers > 1 {
		a.Talk("warning: -r 1: each partition has a single copy on one of %d brokers; losing its disk loses acknowledged records", brokers)
	}
}

// setFlag takes settings of topics. Both names fill one list: each flag of its own would begin
// it anew.
func setFlag(a *App, cmd *cobra.Command, list *[]string) {
	f := cmd.Flags()
	f.StringArrayVarP(list, "set", "s", nil, "set KEY=VALUE, such as retention.ms=7d; may be repeated (also -c, --config)")
	f.VarP(f.Lookup("set").Value, "config", "c", "the same as --set")
	_ = f.MarkHidden("config")
	a.CompleteFlag(cmd, "set", completeSettings)
	a.CompleteFlag(cmd, "config", completeSettings)
}

// completeSettings offers KEY= of topic settings to the shell.
func completeSettings(_ *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	return settingNames(toComplete, "="), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// completeSettingNames offers KEY of topic settings to the shell.
func completeSettingNames(_ *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	return settingNames(toComplete, ""), cobra.ShellCompDirectiveNoFileComp
}

func settingNames(prefix, suffix string) (list []string) {
	for _, k := range config.TopicKeys() {
		if !k.Deprecated && strings.HasPrefix(k.Name, prefix) {
			list = append(list, cobra.CompletionWithDesc(k.Name+suffix, k.Doc))
		}
	}
	return list
}

type topicCreate struct {
	partitions  int32
	factor      int16
	settings    []string
	ifNotExists bool
	dryRun      bool
}

func (a *App) topicCreateCommand() *cobra.Command {
	var o topicCreate
	cmd := &cobra.Command{Use: "create NAME...", Short: "Create topics", Args: command.ArgRange(1, command.Unlimited),
		ValidArgsFunction: cobra.NoFileCompletions, Example: "  holdfast topic create orders -p 6\n" +
			"  holdfast topic create audit -p 1 --set retention.ms=-1 --set acks.policy=reject\n" +
			"  holdfast topic create events --set remote.storage.enable=true --set local.retention.ms=1d --set retention.ms=365d\n" +
			"  holdfast topic create orders --if-not-exists",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.createTopics(ctx, args, o) })
		})}
	f := cmd.Flags()
	f.Int32VarP(&o.partitions, "partitions", "p", -1, "number of partitions; -1 uses the broker's default (num.partitions)")
	f.Int16VarP(&o.factor, "replicas", "r", -1, "replicas of each partition; -1 means 3, or the number of brokers if there are fewer")
	setFlag(a, cmd, &o.settings)
	f.BoolVar(&o.ifNotExists, "if-not-exists", false, "do not fail if the topic already exists")
	f.BoolVar(&o.dryRun, "dry-run", false, "let the broker check the request, but create nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) createTopics(ctx context.Context, names []string, o topicCreate) error {
	settings, err := settingFlags(o.settings)
	if err != nil {
		return err
	}
	c, err := plan.CreateTopics(ctx, a.Conn,
		plan.CreationRequest{Topics: names, Partitions: o.partitions, Replicas: o.factor, Settings: settings})
	if err != nil {
		return err
	}
	a.warner().creation(c)
	isThere := func(t plan.TopicCreation) bool { return o.ifNotExists && errors.Is(t.Refusal, kerr.TopicAlreadyExists) }
	isRefused := slices.ContainsFunc(c.Topics, func(t plan.TopicCreation) bool { return t.Refusal != nil && !isThere(t) })
	if isRefused && len(names) > 1 {
		defer a.Talk(nothingChanged)
	}
	topics, done := c.Topics, "would-create"
	if !o.dryRun && !isRefused {
		if topics, err = c.Apply(ctx); err != nil {
			return err
		}
		done = "created"
	}
	var list []topicResult
	var firstErr error
	for _, t := range topics {
		switch name := t.Topic; {
		case isThere(t):
			list = append(list, topicResult{Topic: name, Result: "exists"})
		case t.Refusal != nil:
			list = append(list, failed(name, t.Refusal, ""))
			firstErr = display.CmpOr(firstErr, t.Refusal)
		default:
			detail := ""
			if t.Partitions > 0 {
				detail = fmt.Sprintf("partitions %d, replication factor %d", t.Partitions, t.Replicas)
			}
			detail = strings.TrimPrefix(detail+convertedText(o.settings, settings), ", ")
			list = append(list, topicResult{Topic: name, Result: done, Detail: detail})
		}
	}
	return a.results(list, firstErr)
}

// listedTopic is one line of topic list.
type listedTopic struct {
	Topic             string `json:"topic"`
	ID                string `json:"id,omitempty"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int    `json:"replication_factor"`
	UnderReplicated   int    `json:"under_replicated"` // partitions with fewer in-sync replicas than replicas
	Internal          bool   `json:"internal"`
	MirrorOf          string `json:"mirror_of,omitempty"` // its link
	Closed            string `json:"closed,omitempty"`    // by a way back: returning or returned
	// OneCopyBytes is the size of one copy of the topic, and Bytes that of all replicas. Each is nil if it is not known.
	OneCopyBytes *int64 `json:"one_copy_bytes,omitempty"`
	Bytes        *int64 `json:"bytes,omitempty"`
	// StoredBytes is the size of a tiered topic in the store. The other sizes count only the disks.
	StoredBytes *int64 `json:"stored_bytes,omitempty"`
	IsTiered    bool   `json:"tiered,omitempty"`
	// Traffic is nil if it is not known.
	Traffic *loadmeter.Rates `json:"traffic,omitempty"`
	Error   string           `json:"error,omitempty"`
}

func (a *App) topicListCommand() *cobra.Command {
	var internal, deleted bool
	cmd := &cobra.Command{Use: "list [NAME|PATTERN...]", Aliases: []string{"ls"}, Short: "List topics",
		Long: "-O wide adds the size of all replicas together (SIZE) and of one copy of the records (ONE COPY). IN\n" +
			"and OUT are the bytes per second that producers write and consumers read, averaged over five\n" +
			"minutes. A figure is \"?\" if a broker is down, or if you may not describe the cluster.",
		ValidArgsFunction: func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
			if deleted {
				return completeDeletedNames(a)(cmd, args, toComplete)
			}
			return a.CompleteTopics(cmd, args, toComplete)
		},
		Example: "  holdfast topic list\n  holdfast topic list 'orders-*'\n  holdfast topic ls -O json | jq -r '.[].topic'\n" +
			"  holdfast topic list --deleted",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if deleted {
				return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return listDeleted(ctx, a, args) })
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.listTopics(ctx, adm, args, internal) })
		})}
	cmd.Flags().BoolVarP(&internal, "internal", "i", false, "list internal topics, too")
	cmd.Flags().BoolVar(&deleted, "deleted", false, "list the deleted topics that can come back, the oldest first")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// matchingTopics are the topics that names and patterns choose. Internal ones have to be
// meant: their names begin with underscores.
func matchingTopics(ctx context.Context, adm *kadm.Client, names []string) ([]string, error) {
	if !slices.ContainsFunc(names, command.IsPattern) {
		return names, nil
	}
	all, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "_") }) {
		all.FilterInternal()
	}
	return command.Matching(names, all.Names(), "topic")
}

// keepMatches leaves the topics that a name or a pattern chooses. A name that
// chooses nothing is an error, a pattern is not.
func keepMatches(details kadm.TopicDetails, names []string) error {
	chosen := map[string]bool{}
	for _, name := range names {
		if !command.IsPattern(name) {
			if chosen[name] = true; !details.Has(name) {
				return fmt.Errorf("%s: no such topic", name)
			}
			continue
		}
		for topic := range details {
			ok, err := path.Match(name, topic)
			if err != nil {
				return failure.Usagef("%q is not a valid pattern; use * for any characters, ? for one, [ab] for a or b", name)
			}
			chosen[topic] = chosen[topic] || ok
		}
	}
	for topic := range details {
		if !chosen[topic] {
			delete(details, topic)
		}
	}
	return nil
}

func (a *App) listTopics(ctx context.Context, adm *kadm.Client, names []string, internal bool) error {
	asked, patterns := names, slices.ContainsFunc(names, command.IsPattern)
	if patterns {
		asked = nil // all: the patterns are ours
	}
	details, err := adm.ListTopicsWithInternal(ctx, asked...)
	if err != nil {
		return err
	}
	if patterns {
		for _, name := range names {
			if hint := command.GlobHint(name, details.Names()); hint != "" && command.IsPattern(name) {
				a.Talk("no topic matches %s. %s", display.Clean(name), hint)
			}
		}
		if err := keepMatches(details, names); err != nil {
			return err
		}
	}
	var absent healthcheck.Absent
	if a.Format != command.FormatText { // which does not say what is in sync
		absent = healthcheck.AbsentOf(connect.AskCondition(ctx, a.App).Brokers)
	}
	list, arrivals := []listedTopic{}, ops.ReassignmentsIn(ctx, a.Client, details.Sorted()...)
	var firstErr error
	links, closed := a.mirrorLinks(ctx)
	for _, d := range details.Sorted() {
		if d.IsInternal && !internal && !slices.Contains(names, d.Topic) {
			continue
		}
		t := listedTopic{Topic: d.Topic, Partitions: len(d.Partitions), ReplicationFactor: arrivals.ReplicationFactor(d),
			Internal: d.IsInternal, MirrorOf: links[d.Topic], Closed: closed[d.Topic]}
		if d.ID != (kadm.TopicID{}) {
			t.ID = kafka.UUID(d.ID).String()
		}
		if d.Err != nil {
			t.Error = d.Err.Error()
			firstErr = display.CmpOr(firstErr, fmt.Errorf("%s: %w", d.Topic, d.Err))
		}
		for _, p := range d.Partitions {
			if healthcheck.IsUnderReplicated(p.Replicas, healthcheck.InSync(p.ISR, absent),
				arrivals.Adding(d.Topic, p.Partition, p.Replicas)) {
				t.UnderReplicated++
			}
		}
		list = append(list, t)
	}
	if a.Format != command.FormatText {
		for _, line := range addListedSizes(ctx, adm, list, details) {
			a.Talk("warning: %s", line)
		}
		addListedTraffic(ops.TryLoad(ctx, a.Conn), list, details)
		addListedTiers(ops.TieredTopics(ctx, a.Conn), list)
	}
	rows := make([]any, len(list))
	for i := range list {
		rows[i] = list[i]
	}
	err = a.Print(command.Listing{Value: list, Rows: rows, Text: func(wide bool) error { return a.printListed(list, wide) }})
	return display.CmpOr(err, firstErr)
}

func (a *App) printListed(list []listedTopic, wide bool) error {
	header := []any{"NAME", "PARTITIONS", "REPLICAS"}
	if wide {
		header = append(header, "UNDER-REPLICATED", "INTERNAL", "ID", "SIZE", "ONE COPY", "IN", "OUT")
	}
	hasTiered := slices.ContainsFunc(list, func(t listedTopic) bool { return t.IsTiered })
	if hasTiered {
		header = append(header, "STORED SIZE")
	}
	hasMirrors := slices.ContainsFunc(list, func(t listedTopic) bool { return t.MirrorOf != "" })
	if hasMirrors {
		header = append(header, "MIRROR OF")
	}
	hasClosed := slices.ContainsFunc(list, func(t listedTopic) bool { return t.Closed != "" })
	if hasClosed {
		header = append(header, "CLOSED")
	}
	var grid [][]any
	for _, t := range list {
		if t.Error != "" {
			continue
		}
		row := []any{t.Topic, t.Partitions, t.ReplicationFactor}
		if wide {
			row = append(row, t.UnderReplicated, t.Internal, t.ID, listedSizeText(t.Bytes), listedSizeText(t.OneCopyBytes))
			row = append(row, RateCells(t.Traffic)...)
		}
		if hasTiered {
			row = append(row, t.storedText())
		}
		if hasMirrors {
			row = append(row, display.Dash(t.MirrorOf))
		}
		if hasClosed {
			row = append(row, display.Dash(t.Closed))
		}
		grid = append(grid, row)
	}
	return a.Grid(header, grid)
}
