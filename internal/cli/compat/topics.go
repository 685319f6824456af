package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

var topicsOptions = options.Spec{
	"bootstrap-server": options.One, "command-config": options.One,
	"list": options.Flag, "create": options.Flag, "describe": options.Flag, "alter": options.Flag, "delete": options.Flag,
	"topic": options.One, "topic-id": options.One, "exclude-internal": options.Flag,
	"if-exists": options.Flag, "if-not-exists": options.Flag,
	"config": options.Many, "partitions": options.One, "replication-factor": options.One, "replica-assignment": options.One,
	"under-replicated-partitions": options.Flag, "unavailable-partitions": options.Flag, "under-min-isr-partitions": options.Flag,
	"at-min-isr-partitions": options.Flag, "topics-with-overrides": options.Flag, "partition-size-limit-per-response": options.One,
}

// topicsAction describes one action of kafka-topics, such as --list or --create.
type topicsAction struct {
	run      func(c *topicsCall, ctx context.Context) error
	call     string // call is the first admin call that Kafka's tool makes for this action, which its timeout message names.
	required []string
	allowed  []string // allowed lists the options of topicsRestricted that this action accepts.
}

var partitionFilters = []string{"under-replicated-partitions", "unavailable-partitions", "under-min-isr-partitions",
	"at-min-isr-partitions"}

// topicsRestricted lists the options of kafka-topics that only some actions accept.
var topicsRestricted = append([]string{"config", "partitions", "replication-factor", "replica-assignment", "if-exists",
	"if-not-exists", "exclude-internal", "topics-with-overrides", "topic-id"}, partitionFilters...)

var topicsActions = map[string]topicsAction{
	"list": {(*topicsCall).list, "listTopics", nil, []string{"exclude-internal"}},
	"create": {(*topicsCall).create, "createTopics", []string{"topic"},
		[]string{"config", "partitions", "replication-factor", "replica-assignment", "if-not-exists"}},
	"describe": {(*topicsCall).describe, "listTopics", nil,
		append([]string{"if-exists", "exclude-internal", "topics-with-overrides", "topic-id"}, partitionFilters...)},
	"alter": {(*topicsCall).alter, "listTopics", []string{"topic", "partitions"},
		[]string{"partitions", "replica-assignment", "if-exists"}},
	"delete": {(*topicsCall).delete, "listTopics", []string{"topic"}, []string{"if-exists"}},
}

// topicsCall holds the session and the options of one run of kafka-topics.
type topicsCall struct {
	*session
	line options.Line
}

func (t *tool) topics(ctx context.Context, args []string) error {
	line, err := t.parse(topicsOptions, args)
	if err != nil {
		return err
	}
	action, err := topicsActionOf(line)
	if err != nil {
		return err
	}
	s, err := t.admin(line)
	if err != nil {
		return err
	}
	defer s.close()
	if err = action.run(&topicsCall{s, line}, ctx); err == nil {
		return nil
	}
	text := err.Error()
	if _, ok := errors.AsType[*timeoutError](err); ok {
		text = "Timed out waiting for a node assignment. Call: " + action.call
	}
	return errors.Join(withException(err), t.print("Error while executing topic command : %s\n", text))
}

// topicsActionOf returns the action that the command line selects, and checks that the other options fit it.
func topicsActionOf(line options.Line) (topicsAction, error) {
	chosen := line.Among("list", "describe", "create", "alter", "delete")
	if len(chosen) != 1 {
		return topicsAction{}, errors.New("the command must include exactly one action: --list, --describe, --create, --alter or --delete")
	}
	action := topicsActions[chosen[0]]
	if err := line.Exclude("alter", "config"); err != nil {
		return action, failure.WithFix(err, "`holdfast topic alter NAME --set KEY=VALUE` changes the settings of a topic.")
	}
	if line.Has("describe") && line.Has("if-exists") && len(line.Among("topic", "topic-id")) == 0 {
		return action, errors.New("--topic or --topic-id is required to describe a topic")
	}
	others := slices.DeleteFunc(slices.Clone(topicsRestricted), func(name string) bool { return slices.Contains(action.allowed, name) })
	err := cmp.Or(line.Require("bootstrap-server"), line.Require(action.required...), line.Exclude(chosen[0], others...),
		line.Exclude("topics-with-overrides", partitionFilters...))
	if line.Has("create") {
		err = cmp.Or(err, line.Exclude("replica-assignment", "partitions", "replication-factor"))
	}
	return action, err
}

// wholeName compiles a regular expression that must match a whole name, as with Java's String.matches.
func wholeName(pattern string) (*regexp.Regexp, error) {
	// Validate the pattern on its own first, because the added parentheses would make "a)|(b" valid.
	if _, err := regexp.Compile(pattern); err != nil {
		return nil, kafkaError{err, pattern + " is an invalid regex."}
	}
	return regexp.Compile("^(?:" + pattern + ")$")
}

// topicsPattern compiles the value of --topic: a regular expression for whole names, in which a comma means "or".
func topicsPattern(text string) (*regexp.Regexp, error) {
	return wholeName(strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(strings.TrimSpace(text)), `"'`))
}

// matching returns the topics that --topic selects, sorted by name.
func (c *topicsCall) matching(ctx context.Context) ([]kmsg.MetadataResponseTopic, error) {
	pattern := ".*"
	if c.line.Has("topic") && !c.line.Has("topic-id") {
		pattern = c.line.Value("topic")
	}
	chosen, err := topicsPattern(pattern)
	if err != nil {
		return nil, err
	}
	m, err := c.awaitMetadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(m.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return !chosen.MatchString(nameOf(t)) || t.IsInternal && c.line.Has("exclude-internal")
	})
	slices.SortFunc(found, func(a, b kmsg.MetadataResponseTopic) int { return strings.Compare(nameOf(a), nameOf(b)) })
	return found, nil
}

func nameOf(t kmsg.MetadataResponseTopic) string { return display.Deref(t.Topic) }

func namesOf(topics []kmsg.MetadataResponseTopic) (names []string) {
	for _, t := range topics {
		names = append(names, nameOf(t))
	}
	return names
}

// existing returns the topics that --topic selects. It fails if there are none, unless --if-exists is given.
func (c *topicsCall) existing(ctx context.Context) ([]kmsg.MetadataResponseTopic, error) {
	found, err := c.matching(ctx)
	if name := c.line.Value("topic"); err == nil && len(found) == 0 && name != "" && !c.line.Has("if-exists") {
		return nil, kafkaError{kerr.UnknownTopicOrPartition, fmt.Sprintf("Topic '%s' does not exist as expected", name)}
	}
	return found, err
}

func (c *topicsCall) list(ctx context.Context) error {
	found, err := c.matching(ctx)
	if err != nil {
		return err
	}
	return c.print("%s\n", strings.Join(namesOf(found), "\n"))
}

func (c *topicsCall) delete(ctx context.Context) error {
	found, err := c.existing(ctx)
	if err != nil {
		return err
	}
	var failed error
	for _, topic := range found {
		q := kmsg.NewPtrDeleteTopicsRequest()
		q.TimeoutMillis = c.timeoutMillis()
		q.TopicNames = []string{nameOf(topic)}
		q.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: topic.Topic}}
		err := c.retry(ctx, func(ctx context.Context) error {
			answer, err := q.RequestWith(ctx, c.client)
			if err != nil {
				return err
			}
			for _, t := range answer.Topics {
				// An unknown topic counts as success, because an earlier attempt may have deleted it.
				if t.ErrorCode != kerr.UnknownTopicOrPartition.Code {
					err = cmp.Or(err, errorForCode(t.ErrorCode, t.ErrorMessage))
				}
			}
			return err
		})
		if err != nil && !isFinal(err) {
			return err
		}
		if failed = cmp.Or(failed, err); err == nil {
			c.awaitPropagation(ctx, nameOf(topic), func(t kmsg.MetadataResponseTopic) bool { return t.TopicID != topic.TopicID })
		}
	}
	return failed
}

func (c *topicsCall) timeoutMillis() int32 {
	return int32(min(c.config.RequestTimeout, c.timeout).Milliseconds())
}

// propagationTimeout limits the wait for all brokers to learn of a topic change. It is about the startup time of a
// Java tool.
const propagationTimeout = 2 * time.Second

// awaitPropagation waits until every broker's metadata shows a topic change. Scripts unknowingly rely on this,
// because each of Kafka's Java tools takes seconds to start. The change is already made, so a lagging broker is not
// an error.
func (c *topicsCall) awaitPropagation(ctx context.Context, name string, shows func(kmsg.MetadataResponseTopic) bool) {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	for _, broker := range c.client.DiscoveredBrokers() {
		_ = c.retry(ctx, func(ctx context.Context) error {
			m, err := metadata(ctx, broker, []kmsg.MetadataRequestTopic{{Topic: &name}})
			if err == nil && !slices.ContainsFunc(m.Topics, shows) {
				return errors.New("a broker does not know of the change yet")
			}
			return nil
		})
	}
}
