package topics

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
)

const topicApplyLong = `The command creates missing topics, and changes settings, partition counts and replication factors.
The file can be the output of "topic describe" with -O yaml or -O json, or written by hand:

  - name: orders
    partitions: 6
    replicas: 3
    configs:
      retention.ms: 7d
      cleanup.policy: [compact, delete]

The list may stand below "topics:". KafkaTopic resources of Strimzi work, too. Users and quotas
in the file are left to "user apply".

No topic is deleted, and one with more partitions than in the file is an error. The broker checks
everything first; if it refuses anything, nothing is changed. If a higher min.insync.replicas
needs new replicas, run the command again once they are in sync. A partition that is being
reassigned counts with the replicas that it will keep, so an unchanged file changes nothing,
also while a broker is down.

A lower retention deletes records. On a terminal the command asks first; in a script it warns
and goes on, unless you add --keep-records.

Settings and topics that the files lack are listed. That leaves out mirrors, names that begin
with _, and the names that Kafka Streams, Connect and MirrorMaker usually give their own topics.

--prune removes those settings, except archive.enable=false, remote.*, local.retention.* and
the throttled replicas. If a removal would delete records, a script needs --yes, and the
brokers keep the records for topic.delete.retention.ms.

Exit status with --check: 0 the declared topics match the files, 10 one of them does not.`

// topicApply holds the flags of `topic apply`.
type topicApply struct {
	TopicAlter
	check, prune, capReplicas bool
}

func (a *App) topicApplyCommand() *cobra.Command {
	var files []string
	var o topicApply
	cmd := &cobra.Command{Use: "apply -f FILE", Short: "Create and change topics to match a file", Long: topicApplyLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast topic describe orders -O yaml > orders.yaml\n  holdfast topic apply -f orders.yaml --dry-run\n" +
			"  holdfast topic apply -f orders.yaml\n  holdfast topic apply -f orders.yaml --check",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			wanted, err := topicsOfFiles(a, files)
			if err != nil {
				return err
			}
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error {
				return a.applyTopics(ctx, adm, wanted, o)
			})
		})}
	cmd.Flags().StringArrayVarP(&files, "file", "f", nil, "YAML or JSON file; - is stdin; may be repeated")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "let the broker check the request, but change nothing")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false,
		"do not ask for confirmation, even if a change deletes records or stops a streams group")
	cmd.Flags().BoolVar(&o.keepRecords, "keep-records", false, "fail, and change nothing, if a change would delete existing records")
	cmd.Flags().BoolVar(&o.check, "check", false, "only compare the cluster with the files; exit with 10 if a declared topic differs")
	cmd.Flags().BoolVar(&o.prune, "prune", false, "remove the settings of declared topics that the files lack")
	cmd.Flags().BoolVar(&o.capReplicas, "cap-replicas", false, "limit replicas and min.insync.replicas to the number of registered "+
		"brokers, and lower neither on an existing topic")
	_ = cmd.MarkFlagRequired("file")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

const minISRKey = "min.insync.replicas"

// wantedTopic is a topic as a file wants it: what describe prints, or the short form.
type wantedTopic struct {
	DescribedTopic
	Name       string           `json:"name"`
	Replicas   wantedReplicas   `json:"replicas"`   // 0: not said
	Partitions wantedPartitions `json:"partitions"` // 0: not said
	Configs    wantedSettings   `json:"configs"`
	// Factor is Replicas by the name that describe has for it.
	Factor wantedReplicas `json:"replication_factor"`

	removed []string // removed holds the keys of the settings that --prune removes.
	// grown holds the new partition counts of all topics that the files enlarge.
	grown map[string]int32
}

// wantedReplicas is a number, with or without quotes.
type wantedReplicas int

func (n *wantedReplicas) UnmarshalJSON(data []byte) error {
	count, err := strconv.ParseUint(strings.Trim(string(data), `"`), 10, 15)
	if err != nil && string(data) != "null" {
		return errors.New("replicas: expected a number")
	}
	*n = wantedReplicas(count)
	return nil
}

// wantedPartitions is a number, with or without quotes, or the length of a list.
type wantedPartitions int

func (n *wantedPartitions) UnmarshalJSON(data []byte) error {
	var list []json.RawMessage
	if json.Unmarshal(data, &list) == nil {
		*n = wantedPartitions(len(list))
		return nil
	}
	count, err := strconv.ParseUint(strings.Trim(string(data), `"`), 10, 31)
	if err != nil || count < 1 {
		return errors.New("partitions: expected a number above 0")
	}
	*n = wantedPartitions(count)
	return nil
}

// wantedSettings are those that are set for the topic. What describe says of the
// defaults that hold does not count.
type wantedSettings map[string]string

func (s *wantedSettings) UnmarshalJSON(data []byte) error {
	*s = wantedSettings{}
	var list []describedConfig
	if json.Unmarshal(data, &list) == nil {
		for _, c := range list {
			if c.Key == "" {
				return errors.New("configs: expected KEY: VALUE")
			}
			if c.Value != nil && (c.Source == "" || c.Source == "dynamic_topic") {
				(*s)[c.Key] = *c.Value
			}
		}
		return nil
	}
	var values map[string]any
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	if err := dec.Decode(&values); err != nil {
		return errors.New("configs: expected KEY: VALUE")
	}
	for key, value := range values {
		text, ok := settingText(value)
		if !ok {
			return fmt.Errorf("configs: %s: expected a single value, or a list of them", key)
		}
		(*s)[key] = text
	}
	return nil
}

func topicsOfFiles(a *App, files []string) (all []wantedTopic, err error) {
	fileOf := map[string]string{}
	for _, file := range files {
		topics, err := a.readTopics(file)
		if err != nil {
			return nil, err
		}
		for _, t := range topics {
			if other, twice := fileOf[t.Topic]; twice {
				return nil, failure.Usagef("topic %s is in %s and in %s: keep one", display.Clean(t.Topic), other, file)
			}
			fileOf[t.Topic] = file
		}
		all = append(all, topics...)
	}
	return all, nil
}

// readTopics reads the topics of a file, and refuses what it does not understand.
func (a *App) readTopics(name string) ([]wantedTopic, error) {
	documents, err := a.Streams.ReadDocuments(name)
	if err != nil {
		return nil, err
	}
	var all []wantedTopic
	others := 0
	for _, document := range documents {
		topics, skipped, err := topicsIn(document)
		if err != nil {
			return nil, err
		}
		var list []wantedTopic
		if err := strictly(topics, &list); err != nil {
			return nil, failure.Usagef("-f %s: %v", name, err)
		}
		all, others = append(all, list...), others+skipped
	}
	if others > 0 {
		a.Talk("the users, quotas and secrets in the file are not applied: `holdfast user apply` does that")
	}
	seen := map[string]bool{}
	for i := range all {
		t := &all[i]
		t.Topic, t.Replicas = cmp.Or(t.Topic, t.Name), cmp.Or(t.Replicas, t.Factor)
		switch {
		case t.Topic == "":
			return nil, failure.Usagef("-f %s: topic %d of the file has no name", name, i+1)
		case seen[t.Topic]:
			return nil, failure.Usagef("-f %s: topic %s is listed twice", name, display.Clean(t.Topic))
		}
		seen[t.Topic] = true
		for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
			if t.Configs[key], err = config.PlainValue(key, t.Configs[key]); err != nil {
				return nil, failure.Usagef("-f %s: topic %s: %s", name, display.Clean(t.Topic), display.Clean(err.Error()))
			}
		}
	}
	if len(all) == 0 {
		return nil, failure.Usagef("-f %s: the file lists no topic", name)
	}
	return all, nil
}

// strictly goes through JSON, whose names describe has. A name that is unknown is an
// error: it may be a typing error.
func strictly(document any, to any) error {
	data, err := json.Marshal(document)
	if err != nil {
		return err
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	var kind *json.UnmarshalTypeError
	if err = dec.Decode(to); errors.As(err, &kind) {
		return fmt.Errorf("%s: a %s is not allowed here", cmp.Or(kind.Field, "topics"), kind.Value)
	}
	return err
}

// applyStep is one change of a topic.
type applyStep struct {
	text string
	// do plans the change if `check` is set, and otherwise applies that plan.
	do func(ctx context.Context, check bool) error
	// settings is set for a change of settings, and holds its plan after the check.
	settings *plan.Alteration
	// growth is set for new partitions, and holds their plan after the check.
	growth *plan.Growth
}

// appliedTopic is what a topic lacks.
type appliedTopic struct {
	name  string
	isNew bool
	steps []applyStep
	// unread is the error of reading the topic, and obstacle the reason why it cannot become what the file says.
	unread, obstacle error
	extra            map[string]string // extra holds the topic's own settings that the file lacks, and that stay.
	unmet            []string          // unmet describes the values of the file that --cap-replicas does not apply.
	delayed          []string          // delayed describes the removed settings that are still in force.
}

// applyTopics lets the broker check all changes, and then makes them.
func (a *App) applyTopics(ctx context.Context, adm *kadm.Client, wanted []wantedTopic, o topicApply) error {
	all, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	plan, err := a.planTopics(ctx, adm, all, wanted, o)
	if err != nil {
		return err
	}
	undeclared := a.undeclaredTopics(ctx, all, wanted)
	a.noteUnprunable(plan, o)
	if o.check {
		if err := a.markHidden(ctx, plan); err != nil {
			return err
		}
		return a.printDrift(plan, undeclared)
	}
	a.noteUndeclared(undeclared)
	list, err := impossible(plan)
	if err == nil {
		list, err = runSteps(ctx, plan, true)
	}
	if err == nil {
		alterations := a.completeAlterations(ctx, plan)
		if err := a.allowLosses(alterations, o.TopicAlter); err != nil {
			return err
		}
		if err := a.allowRemovals(alterations, o); err != nil {
			return err
		}
		if err := a.confirmGrowth(stoppedGroups(plan), o.yes || o.dryRun); err != nil {
			return err
		}
	}
	switch {
	case errors.Is(err, kerr.InvalidReplicationFactor) && !o.capReplicas:
		a.Talk("nothing was changed; for a development cluster with fewer brokers than the file needs, add --cap-replicas")
	case err != nil:
		a.Talk("nothing was changed")
	case !o.dryRun:
		list, err = runSteps(ctx, plan, false)
	}
	return a.resultsHere(list, err)
}

// completeAlterations adds the groups to the checked changes of settings, and returns those changes.
func (a *App) completeAlterations(ctx context.Context, topics []appliedTopic) (list []plan.TopicAlteration) {
	var plans []plan.Alteration
	for _, t := range topics {
		for _, s := range t.steps {
			if s.settings != nil {
				plans = append(plans, *s.settings)
			}
		}
	}
	plan.AddGroups(ctx, a.Conn, plans...)
	for _, p := range plans {
		list = append(list, p.Topics...)
	}
	return list
}

// stoppedGroups returns the streams groups that cannot run with the checked new partitions.
func stoppedGroups(topics []appliedTopic) []string {
	var all plan.Growth
	for _, t := range topics {
		for _, s := range t.steps {
			if s.growth != nil {
				all.Topics = append(all.Topics, s.growth.Topics...)
			}
		}
	}
	return all.StoppedGroups()
}

func runSteps(ctx context.Context, plan []appliedTopic, check bool) (list []topicResult, firstErr error) {
	for _, t := range plan {
		r, err := t.run(ctx, check)
		list, firstErr = append(list, r), display.CmpOr(firstErr, err)
	}
	return list, firstErr
}

// run checks the steps of a topic, or makes them until one fails.
func (t appliedTopic) run(ctx context.Context, check bool) (topicResult, error) {
	var done []string
	for _, s := range t.steps {
		if err := s.do(ctx, check); err != nil {
			r := failed(t.name, err, "")
			if !check && len(done) > 0 {
				r.Error += " (done before: " + strings.Join(done, "; ") + ")"
			}
			return r, err
		}
		done = append(done, s.text)
	}
	r := t.result("altered", done)
	switch {
	case len(t.steps) == 0:
		r.Result = "unchanged"
	case t.isNew && check:
		r.Result = "would-create"
	case t.isNew:
		r.Result = "created"
	case check:
		r.Result = "would-alter"
	}
	return r, nil
}

// planTopics compares the files with the cluster's topics `all`.
func (a *App) planTopics(ctx context.Context, adm *kadm.Client, all kadm.TopicDetails, wanted []wantedTopic, o topicApply) (
	list []appliedTopic, err error) {
	brokers, err := adm.ListBrokers(ctx)
	if err != nil {
		return nil, err
	}
	registered := 0
	if o.capReplicas {
		if registered, err = a.registeredBrokers(ctx); err != nil {
			return nil, err
		}
	}
	var names []string
	factors, grown := map[string]int{}, map[string]int32{}
	for _, w := range wanted {
		if all.Has(w.Topic) {
			names = append(names, w.Topic)
			factors[w.Topic] = int(w.Replicas)
			if int(w.Partitions) > len(all[w.Topic].Partitions) {
				grown[w.Topic] = int32(w.Partitions)
			}
		}
	}
	if all, err = withTargetReplicas(ctx, a, all, factors); err != nil {
		return nil, err
	}
	var configs kadm.ResourceConfigs
	if len(names) > 0 {
		if configs, err = adm.DescribeTopicConfigs(ctx, names...); err != nil {
			return nil, err
		}
	}
	spread, byName := newSpread(brokers, all, goingBrokers(ctx, a)), plan.ByName(configs)
	for _, w := range wanted {
		t := appliedTopic{name: w.Topic, isNew: !all.Has(w.Topic)}
		has, resource := all[w.Topic], byName(w.Topic)
		if o.capReplicas {
			w, t.unmet = w.capped(registered, has, resource.Configs)
		}
		switch err := cmp.Or(has.Err, resource.Err); {
		case t.isNew:
			t.steps = []applyStep{a.createStep(w)}
		case err != nil:
			t.unread = err
		default:
			t.obstacle = obstacleOf(w, has, spread)
			if !spread.canResize(has, int(w.Replicas)) {
				w.Replicas = 0 // --check still shows the other differences.
			}
			w.removed, t.extra = o.extraSettings(w, resource.Configs)
			w.grown, t.delayed = grown, delayedRemovals(resource.Configs)
			t.steps = a.alterSteps(adm, w, has, resource.Configs, spread)
		}
		list = append(list, t)
	}
	return list, nil
}

// obstacleOf returns the reason why an existing topic cannot become what the file says, or nil.
func obstacleOf(w wantedTopic, has kadm.TopicDetail, spread *spread) error {
	switch {
	case w.Partitions > 0 && int(w.Partitions) < len(has.Partitions):
		return fmt.Errorf("it has %d partitions, and the file says %d: the number of partitions cannot be reduced",
			len(has.Partitions), w.Partitions)
	case !spread.canResize(has, int(w.Replicas)):
		return fmt.Errorf("the file says %d replicas, but the cluster has only %s", w.Replicas,
			units.PluralAs(len(spread.live), "broker that runs", "brokers that run"))
	}
	return nil
}

// impossible returns the results of the topics that could not be read, or cannot become what the files say.
func impossible(topics []appliedTopic) (list []topicResult, firstErr error) {
	created := map[string]string{} // The broker validates each new topic alone, and so misses names that collide.
	for _, t := range topics {
		err := cmp.Or(t.unread, t.obstacle)
		if t.isNew {
			if other := created[meta.Folded(t.name)]; other != "" {
				err = fmt.Errorf("it and the new topic %s differ only in '.' and '_': rename one", display.Clean(other))
			}
			created[meta.Folded(t.name)] = t.name
		}
		if err != nil {
			list, firstErr = append(list, failed(t.name, err, "")), cmp.Or(firstErr, err)
		}
	}
	return list, firstErr
}

func (a *App) createStep(w wantedTopic) applyStep {
	settings := map[string]*string{}
	for key, value := range w.Configs {
		settings[key] = &value
	}
	partitions, factor := int32(cmp.Or(w.Partitions, -1)), int16(cmp.Or(w.Replicas, -1))
	var list []string
	if partitions > 0 {
		list = append(list, fmt.Sprintf("partitions: %d", partitions))
	}
	if factor > 0 {
		list = append(list, fmt.Sprintf("replicas: %d", factor))
	}
	for _, key := range slices.Sorted(maps.Keys(w.Configs)) {
		list = append(list, key+": "+display.Clean(w.Configs[key]))
	}
	var c plan.Creation
	return applyStep{text: strings.Join(list, "; "), do: func(ctx context.Context, check bool) (err error) {
		if !check {
			return plan.FirstError(c.Apply(ctx))
		}
		c, err = plan.CreateTopics(ctx, a.Conn,
			plan.CreationRequest{Topics: []string{w.Topic}, Partitions: partitions, Replicas: factor, Settings: settings})
		a.warner().creation(c)
		return plan.FirstError(c.Topics, err)
	}}
}

// alterSteps are in an order that the broker accepts: min.insync.replicas is never more
// than there are replicas, and new partitions have as many as the others.
func (a *App) alterSteps(adm *kadm.Client, w wantedTopic, has kadm.TopicDetail, configs []kadm.Config, spread *spread) (steps []applyStep) {
	var q kadm.AlterPartitionAssignmentsReq
	had := 0
	if w.Replicas > 0 {
		had = spread.resizeTopic(has, int(w.Replicas), &q)
	}
	minISR, _ := strconv.Atoi(w.Configs[minISRKey])
	needsCopies := had > 0 && had < minISR && minISR <= int(w.Replicas)
	s, changes := a.settingsStep(w, configs, needsCopies)
	if len(changes) > 0 {
		steps = append(steps, s)
	}
	if had > 0 {
		if w.Replicas == 1 {
			a.warnOneCopy(len(spread.live))
		}
		s := applyStep{text: fmt.Sprintf("replicas: %d -> %d", had, w.Replicas), do: func(ctx context.Context, check bool) error {
			if check {
				message, err := plan.CheckFewerReplicas(ctx, adm, has, int(w.Replicas), minISR)
				return ops.BrokerErrorOf(err, message)
			}
			message, err := reassign(ctx, adm, q)
			return ops.BrokerErrorOf(err, message)
		}}
		if needsCopies {
			steps = slices.Insert(steps, 0, s)
		} else {
			steps = append(steps, s)
		}
	}
	if n := int(w.Partitions); n > len(has.Partitions) {
		growth := plan.GrowthRequest{Topics: []string{w.Topic}, Total: n, Pending: changes, Alongside: w.grown}
		steps = append(steps, a.growthStep(growth, len(has.Partitions), had > 0))
	}
	return steps
}

func (a *App) growthStep(q plan.GrowthRequest, had int, changesReplicas bool) applyStep {
	var g plan.Growth
	text := fmt.Sprintf("partitions: %d -> %d", had, q.Total)
	return applyStep{text: text, growth: &g, do: func(ctx context.Context, check bool) (err error) {
		if !check {
			return plan.FirstError(g.Apply(ctx))
		}
		if g, err = plan.GrowTopics(ctx, a.Conn, q); err != nil {
			return err
		}
		w, t := a.warner(), g.Topics[0]
		w.growth(g)
		if !changesReplicas { // Otherwise the warning is about the old replicas.
			w.fromBrokers(t.Topic, t.Warning)
		}
		return t.Refusal
	}}
}

// reassign is AlterPartitionAssignments with the first error of any partition.
func reassign(ctx context.Context, adm *kadm.Client, q kadm.AlterPartitionAssignmentsReq) (string, error) {
	resp, err := adm.AlterPartitionAssignments(ctx, q)
	if err != nil {
		return "", err
	}
	for _, p := range resp.Sorted() {
		if p.Err != nil {
			return p.ErrMessage, p.Err
		}
	}
	return "", nil
}

// settingsStep sets what the topic has not set, or has set otherwise. A default of the
// same value does not count: it may change. needsCopies: the broker takes
// min.insync.replicas only when the topic has more replicas.
func (a *App) settingsStep(w wantedTopic, configs []kadm.Config, needsCopies bool) (applyStep, []kadm.AlterConfig) {
	before, own := plan.Settings{Values: map[string]string{}}, map[string]string{}
	for _, c := range configs {
		if c.Value == nil {
			continue
		}
		// The settings that tiering implies are stored on the topic, but only a synonym says so.
		isOwn := c.Source == kmsg.ConfigSourceDynamicTopicConfig ||
			slices.ContainsFunc(c.Synonyms, func(s kadm.ConfigSynonym) bool { return s.Source == kmsg.ConfigSourceDynamicTopicConfig })
		if isOwn {
			own[c.Key] = *c.Value
		}
		if isOwn || *c.Value != w.Configs[c.Key] {
			before.Values[c.Key] = *c.Value
		}
	}
	var changes []kadm.AlterConfig
	for _, key := range slices.Sorted(maps.Keys(w.Configs)) {
		value := w.Configs[key]
		if old, ok := own[key]; !ok || !isSameValue(key, old, value) {
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value})
		}
	}
	for _, key := range w.removed {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
	}
	q := plan.AlterationRequest{Topics: []string{w.Topic}, Configs: changes, AddsReplicas: needsCopies}
	var p plan.Alteration
	return applyStep{text: changeText(before, changes, 0, 0), settings: &p, do: func(ctx context.Context, check bool) (err error) {
		if check {
			p, err = plan.AlterTopicsWithoutGroups(ctx, a.Conn, q)
			p.Unconfirmed = true // Even with --yes, a setting that the file lacks by mistake must not delete records at once.
			return plan.FirstError(p.Topics, err)
		}
		err = plan.FirstError(p.Apply(ctx))
		if refusal, ok := errors.AsType[*ops.BrokerError](err); ok && needsCopies {
			refusal.Message += "; apply the file again once the new replicas are in sync"
		}
		return err
	}}, changes
}
