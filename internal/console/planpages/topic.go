package planpages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

const topicsURL = "/topics"

type creationForm struct{ Name, Partitions, Replicas, Settings string }

type creationPlan struct {
	plan.Creation
	Topic string
	// Settings lists the requested settings, plus the effective cleanup policy, retention and min.insync.replicas.
	Settings []setting
}

// setting is a topic setting, with methods that help templates format its value.
type setting struct{ Key, Value string }

// Time returns the value of a *.ms setting as a duration. It returns 0 for other settings and for values out of
// range.
func (s setting) Time() time.Duration {
	ms, err := strconv.ParseInt(s.Value, 10, 64)
	if !strings.HasSuffix(s.Key, ".ms") || err != nil || ms < 0 || ms > int64(math.MaxInt64/time.Millisecond) {
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

// Size returns the value of a *.bytes setting. It returns 0 for other settings and for negative values.
func (s setting) Size() int64 {
	n, err := strconv.ParseInt(s.Value, 10, 64)
	if !strings.HasSuffix(s.Key, ".bytes") || err != nil {
		return 0
	}
	return max(0, n)
}

// IsEndless reports whether the setting is retention.ms or retention.bytes with the value -1 (unlimited).
func (s setting) IsEndless() bool {
	return s.Value == "-1" && (s.Key == plan.AgeKey || s.Key == plan.SizeKey)
}

func createTopic(r *console.Request) (dialog.Dialog, error) {
	q := r.URL.Query()
	f := creationForm{strings.TrimSpace(q.Get("topic")), q.Get("partitions"), q.Get("replicas"), q.Get("settings")}
	return dialog.Dialog{Title: "Create a topic", Section: topicsURL, Back: topicsURL, Name: "create", Form: f,
		Propose: func() (dialog.Proposal, error) { return proposeCreation(r, f) }}, nil
}

func proposeCreation(r *console.Request, f creationForm) (dialog.Proposal, error) {
	partitions, badPartitions := parseCount("partitions", f.Partitions, 32)
	replicas, badReplicas := parseCount("replication factor", f.Replicas, 16)
	settings, badSettings := parseSettings(f.Settings)
	if err := cmp.Or(badPartitions, badReplicas, badSettings); err != nil {
		return dialog.Proposal{}, err
	}
	t := plan.NewTopic{Name: f.Name, Partitions: int32(partitions), Replicas: int16(replicas), Settings: settings}
	c, err := plan.Create(r.Context(), r.Admin, t)
	if err := cmp.Or(err, brokerErrorOf(c.Answer.Err, c.Answer.ErrMessage)); err != nil {
		return dialog.Proposal{}, err
	}
	values := map[string]string{}
	for _, key := range []string{plan.PolicyKey, plan.AgeKey, plan.SizeKey, config.MinISRKey} {
		if value := c.Answer.Configs[key].Value; value != nil {
			values[key] = *value
		}
	}
	for key, value := range settings {
		values[key] = *value
	}
	shown := creationPlan{Creation: c, Topic: t.Name}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		shown.Settings = append(shown.Settings, setting{key, values[key]})
	}
	return dialog.Proposal{Plan: shown, LossKinds: c.Kinds(), Command: creationCommand(t), Button: "Create the topic",
		Next: console.TopicURL(t.Name), Notice: "Topic " + t.Name + " was created.",
		Apply: func() error {
			resp, err := r.Admin.CreateTopic(r.Context(), t.Partitions, t.Replicas, t.Settings, t.Name)
			return cmp.Or(brokerErrorOf(resp.Err, resp.ErrMessage), err)
		}}, nil
}

func creationCommand(t plan.NewTopic) shell.Command {
	line := shell.Holdfast("topic create", t.Name)
	if t.Partitions > 0 {
		line = line.With("-p", t.Partitions)
	}
	if t.Replicas > 0 {
		line = line.With("-r", t.Replicas)
	}
	for _, key := range slices.Sorted(maps.Keys(t.Settings)) {
		line = line.With("--set", key+"="+*t.Settings[key])
	}
	return line
}

// topicOf returns fresh metadata for the topic that the URL query names, with the operations that the user may perform.
func topicOf(r *console.Request) (kadm.TopicDetail, error) {
	name := r.URL.Query().Get("topic")
	if name == "" {
		return kadm.TopicDetail{}, failure.Usagef("the address names no topic")
	}
	if err := plan.Refresh(r.Context(), r.Conn.Client, name); err != nil {
		return kadm.TopicDetail{}, err
	}
	details, err := r.Admin.ListTopicsWithInternal(kadm.WithAuthorizedOps(r.Context()), name)
	err = cmp.Or(err, details[name].Err)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) {
		return kadm.TopicDetail{}, console.NotFound("There is no topic %s.", display.Clean(name))
	}
	return details[name], err
}

type settingForm struct {
	Topic string
	Keys  []config.Key // Keys lists the settings to choose from while Key is not set.
	Key   config.Key
	Now   setting
	Value string
}

type settingPlan struct {
	plan.Alteration
	Topic     string
	From, To  setting
	ToDefault bool
	Ignored   string // Ignored, if not empty, explains why the setting has no effect.
	Unread    unreadGroups
}

// unreadGroups lists the first few groups that have not consumed the records that a change would delete. More
// counts the remaining groups.
type unreadGroups struct {
	Groups []plan.Unread
	More   int
}

func firstUnread(all []plan.Unread) unreadGroups {
	const shown = 20
	return unreadGroups{Groups: all[:min(shown, len(all))], More: max(0, len(all)-shown)}
}

// missingGroups returns an error if a plan may be missing groups with unconsumed records, for example because a
// partition of __consumer_offsets has no leader.
func missingGroups(r *console.Request) error {
	sees, err := r.MaySeeCluster()
	if err != nil {
		return fmt.Errorf("ask whether all groups can be seen: %w", err)
	}
	if !sees {
		return nil // The plan already states that it covers only the groups that the user can see.
	}
	n, err := lag.Uncoordinated(r.Context(), r.Admin)
	if err == nil && n > 0 {
		err = fmt.Errorf("some groups cannot be asked what they have read: %d partition(s) of %s have no leader", n, kafka.OffsetsTopic)
	}
	return err
}

func changeSetting(r *console.Request) (dialog.Dialog, error) {
	t, err := topicOf(r)
	if err != nil {
		return dialog.Dialog{}, err
	}
	all, err := plan.SettingsOf(r.Context(), r.Admin, t.Topic)
	if err := cmp.Or(err, all[t.Topic].Err); err != nil {
		return dialog.Dialog{}, err
	}
	q, before := r.URL.Query(), all[t.Topic]
	key, known := config.TopicKey(q.Get("key"))
	if !known && (q.Get("key") != "" || q.Has("plan")) {
		return dialog.Dialog{}, console.NotFound("Topics have no setting %q.", q.Get("key"))
	}
	f := settingForm{Topic: t.Topic, Key: key, Now: setting{key.Name, before.Values[key.Name]}, Value: before.Values[key.Name],
		Keys: slices.DeleteFunc(config.TopicKeys(), func(k config.Key) bool { return k.Deprecated || k.Ignored != "" })}
	if q.Has("value") {
		f.Value = strings.TrimSpace(q.Get("value"))
	}
	change := kadm.AlterConfig{Op: kadm.SetConfig, Name: key.Name, Value: &f.Value}
	if q.Get("plan") == "default" {
		change = kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key.Name}
	}
	return dialog.Dialog{Title: "Change a setting of " + t.Topic, Section: topicsURL, Back: console.TopicURL(t.Topic) + "/settings",
		Name: "setting", Form: f, Propose: func() (dialog.Proposal, error) { return proposeSetting(r, t, before, change) }}, nil
}

func proposeSetting(r *console.Request, t kadm.TopicDetail, before plan.Settings, change kadm.AlterConfig) (dialog.Proposal, error) {
	if change.Value != nil {
		value, err := config.PlainValue(change.Name, *change.Value)
		if err != nil {
			return dialog.Proposal{}, failure.Usagef("%w", err)
		}
		change.Value = &value
	}
	c := plan.Change{Topic: t.Topic, Before: before, Configs: []kadm.AlterConfig{change}}
	if err := alter(r.Context(), r.Admin.ValidateAlterTopicConfigs, c); err != nil {
		return dialog.Proposal{}, err
	}
	a := plan.Alter(r.Context(), r.Conn.Client, c, r.Conn.Clock.Now())
	if a.Expiry.Records > 0 {
		a.Unknown = cmp.Or(a.Unknown, missingGroups(r))
	}
	to, _ := before.NewValue(change) // If no broker reports the default value, the plan shows the change without a value.
	key, _ := config.TopicKey(change.Name)
	shown := settingPlan{Alteration: a, Topic: t.Topic, From: setting{key.Name, before.Values[key.Name]}, To: setting{key.Name, to},
		ToDefault: change.Op == kadm.DeleteConfig, Ignored: key.Ignored, Unread: firstUnread(a.Expiry.Unread)}
	line := shell.Holdfast("topic alter", t.Topic).With("--set", key.Name+"="+to)
	if shown.ToDefault {
		line = shell.Holdfast("topic alter", t.Topic).With("--delete", key.Name)
	}
	return dialog.Proposal{Plan: shown, LossKinds: append(a.Kinds(), plan.Kind{What: plan.Basis, Of: t.ID.String()}), Unknown: a.Unknown,
		Command: line, Button: "Change the setting", Destructive: len(a.Kinds()) > 0,
		Next: console.TopicURL(t.Topic) + "/settings", Notice: fmt.Sprintf("%s of topic %s was changed.", key.Name, t.Topic),
		Apply: func() error { return alter(r.Context(), r.Admin.AlterTopicConfigs, c) }}, nil
}

// alter sends a topic settings change through `send`, which either validates or applies the change.
func alter(ctx context.Context, send func(context.Context, []kadm.AlterConfig, ...string) (kadm.AlterConfigsResponses, error),
	c plan.Change) error {
	responses, err := send(ctx, c.Configs, c.Topic)
	if err != nil {
		return err
	}
	resp, err := responses.On(c.Topic, nil)
	return cmp.Or(brokerErrorOf(resp.Err, resp.ErrMessage), err)
}

type topicDeletionPlan struct {
	plan.TopicDeletion
	Unread  unreadGroups
	Keeping undeleteWindow
}

func deleteTopic(r *console.Request) (dialog.Dialog, error) {
	t, err := topicOf(r)
	if t.IsInternal {
		return dialog.Dialog{}, failure.Usagef("%s cannot be deleted: the brokers keep their own state there", t.Topic)
	}
	propose := func() (dialog.Proposal, error) {
		list, err := plan.DeleteTopics(r.Context(), r.Admin, t.Topic)
		if err != nil {
			return dialog.Proposal{}, err
		}
		d := list[0]
		d.FindDeadLetterGroups(r.Context(), r.Conn.Client)
		d.Unknown = cmp.Or(d.Unknown, d.DeadLetterErr)
		if d.Records > 0 {
			d.FindUnread(r.Context(), r.Admin)
			d.Unknown = cmp.Or(d.Unknown, missingGroups(r))
		}
		kept, done := undeleteWindowOf(r, d), "Topic "+d.Topic+" was deleted."
		if kept.IsKept() {
			done += " The page of deleted topics can bring it back."
		}
		return dialog.Proposal{Plan: topicDeletionPlan{d, firstUnread(d.Unread), kept}, LossKinds: append(d.Kinds(), kept.kinds()...),
			Unknown: d.Unknown, Command: shell.Holdfast("topic delete", d.Topic), Button: "Delete the topic", Destructive: true,
			Retype: d.Topic, Next: topicsURL, Notice: done, Apply: func() error { return deleteByID(r, d.ID) }}, nil
	}
	return dialog.Dialog{Title: "Delete topic " + t.Topic, Section: topicsURL, Back: console.TopicURL(t.Topic), Name: "delete-topic",
		Propose: propose}, err
}

// deleteByID deletes a topic by id, so that a new topic that was just created under the same name is not deleted.
func deleteByID(r *console.Request, id kadm.TopicID) error {
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
	resp, err := q.RequestWith(r.Context(), r.Conn.Client)
	switch {
	case err != nil:
		return err
	case len(resp.Topics) != 1:
		return fmt.Errorf("the broker has answered for %d topics", len(resp.Topics))
	}
	return brokerErrorOf(kerr.ErrorForCode(resp.Topics[0].ErrorCode), display.Deref(resp.Topics[0].ErrorMessage))
}
