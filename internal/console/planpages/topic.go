package planpages

import (
	"cmp"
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

	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
)

const topicsURL = "/topics"

type creationForm struct{ Name, Partitions, Replicas, Settings string }

type creationPlan struct {
	plan.TopicCreation
	plan.SettingWarnings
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
	f := creationForm{dialog.Field(q, "topic"), q.Get("partitions"), q.Get("replicas"), q.Get("settings")}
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
	q := plan.CreationRequest{Topics: []string{f.Name}, Partitions: int32(partitions), Replicas: int16(replicas), Settings: settings}
	c, err := plan.CreateTopics(r.Context(), r.Conn, q)
	if err := plan.FirstError(c.Topics, err); err != nil {
		return dialog.Proposal{}, err
	}
	values := map[string]string{}
	for _, key := range []string{plan.PolicyKey, plan.AgeKey, plan.SizeKey, config.MinISRKey} {
		if value := c.Topics[0].Configs[key].Value; value != nil {
			values[key] = *value
		}
	}
	for key, value := range settings {
		values[key] = *value
	}
	shown := creationPlan{TopicCreation: c.Topics[0], SettingWarnings: c.SettingWarnings}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		shown.Settings = append(shown.Settings, setting{key, values[key]})
	}
	return dialog.Proposal{Plan: shown, LossKinds: c.Kinds(), Command: creationCommand(q), Button: "Create the topic",
		Next: console.TopicURL(f.Name), Notice: "Topic " + f.Name + " was created.",
		Apply: func() error { return plan.FirstError(c.Apply(r.Context())) }}, nil
}

func creationCommand(t plan.CreationRequest) shell.Command {
	line := shell.Holdfast("topic create", t.Topics...)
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
	plan.TopicAlteration
	From, To  setting
	ToDefault bool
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
		f.Value = dialog.Field(q, "value")
	}
	change := kadm.AlterConfig{Op: kadm.SetConfig, Name: key.Name, Value: &f.Value}
	if q.Get("plan") == "default" {
		change = kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key.Name}
	}
	return dialog.Dialog{Title: "Change a setting of " + t.Topic, Section: topicsURL, Back: console.TopicURL(t.Topic) + "/settings",
		Name: "setting", Form: f, Propose: func() (dialog.Proposal, error) { return proposeSetting(r, t.Topic, change) }}, nil
}

func proposeSetting(r *console.Request, topic string, change kadm.AlterConfig) (dialog.Proposal, error) {
	if change.Value != nil {
		value, err := config.PlainValue(change.Name, *change.Value)
		if err != nil {
			return dialog.Proposal{}, failure.Usagef("%w", err)
		}
		change.Value = &value
	}
	a, err := plan.AlterTopics(r.Context(), r.Conn, plan.AlterationRequest{Topics: []string{topic}, Configs: []kadm.AlterConfig{change}})
	if err := plan.FirstError(a.Topics, err); err != nil {
		return dialog.Proposal{}, err
	}
	t, key := a.Topics[0], change.Name
	to, _ := t.Before.NewValue(change) // If no broker reports the default value, the plan shows the change without a value.
	shown := settingPlan{TopicAlteration: t, From: setting{key, t.Before.Values[key]}, To: setting{key, to},
		ToDefault: change.Op == kadm.DeleteConfig, Unread: firstUnread(t.Expiry.Unread)}
	line := shell.Holdfast("topic alter", topic).With("--set", key+"="+to)
	if shown.ToDefault {
		line = shell.Holdfast("topic alter", topic).With("--delete", key)
	}
	return dialog.Proposal{Plan: shown, LossKinds: t.Kinds(), Unknown: t.Unknown, Unchecked: t.Unchecked,
		Command: line, Button: "Change the setting", Destructive: t.IsDestructive(),
		Next: console.TopicURL(topic) + "/settings", Notice: fmt.Sprintf("%s of topic %s was changed.", key, topic),
		Apply: func() error { return plan.FirstError(a.Apply(r.Context())) }}, nil
}

type topicDeletionPlan struct {
	plan.TopicDeletion
	Unread  unreadGroups
	Keeping plan.Undo
	Mirrors []plan.MirrorOffsets
	Final   string // Final is the command that deletes the topic without keeping it.
}

func deleteTopic(r *console.Request) (dialog.Dialog, error) {
	t, err := topicOf(r)
	return dialog.Dialog{Title: "Delete topic " + t.Topic, Section: topicsURL, Back: console.TopicURL(t.Topic), Name: "delete-topic",
		Propose: func() (dialog.Proposal, error) { return proposeDeletion(r, t.Topic) }}, err
}

func proposeDeletion(r *console.Request, topic string) (dialog.Proposal, error) {
	// The plan reads reports of the controller, which a hung broker can delay.
	d, err := plan.DeleteTopics(r.Context(), r.SlowConn, plan.DeletionRequest{Topics: []string{topic}})
	if err != nil {
		return dialog.Proposal{}, err
	}
	t, line, notice := d.Topics[0], shell.Holdfast("topic delete", topic), "Topic "+topic+" was deleted."
	shown := topicDeletionPlan{t, firstUnread(t.Unread), d.Undo, d.Mirrors, line.With("--now").String()}
	return dialog.Proposal{Plan: shown, LossKinds: d.Kinds(), Unknown: d.Unknown, Unchecked: d.Unchecked, IsBlocked: d.Refusal != nil,
		Command: line, Button: "Delete the topic", Destructive: true, Retype: topic, Next: topicsURL, ResultNotice: &notice,
		Apply: func() error {
			results, err := d.Apply(r.Context())
			if err == nil && results[0].KeptUntil != 0 {
				notice += " The page of deleted topics can bring it back."
			}
			return plan.FirstError(results, err)
		}}, t.LikelyRefusal
}
