package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops"
)

var consumerOptions = options.Spec{
	"bootstrap-server": options.One, "topic": options.One, "include whitelist": options.One, "group": options.One,
	"partition": options.One, "offset": options.One, "from-beginning": options.Flag, "isolation-level": options.One,
	"max-messages": options.One, "timeout-ms": options.One, "skip-message-on-error": options.Flag,
	"command-config consumer.config": options.One, "command-property consumer-property": options.Many,
	"formatter": options.One, "formatter-config": options.One, "formatter-property property": options.Many,
	"key-deserializer": options.One, "value-deserializer": options.One,
}

// unlimited is the value of --max-messages and --timeout-ms when they are not given.
const unlimited = -1

// consumerPlan is the validated configuration of one run of kafka-console-consumer.
type consumerPlan struct {
	config     ops.ClientConfig
	options    []kgo.Opt
	format     *recordFormat
	most       int           // most is --max-messages, or `unlimited`.
	idleMax    time.Duration // idleMax is --timeout-ms. A negative value means no limit.
	skipsBad   bool
	reset      string // the value of auto.offset.reset
	committed  bool   // true for isolation.level=read_committed
	isMember   bool   // isMember is true if the consumer joins a group.
	hasCommits bool
}

func (t *tool) consumer(ctx context.Context, args []string) error {
	line, err := t.parse(consumerOptions, args)
	if err != nil {
		return err
	}
	if len(line.Among("topic", "include")) != 1 {
		return errors.New("exactly one of --topic and --include is required")
	}
	if line.Has("offset") {
		err = line.Require("partition")
	}
	err = cmp.Or(err, line.Require("bootstrap-server"), line.Exclude("partition", "include"), line.Exclude("offset", "from-beginning"),
		onlyClass(line, "formatter", "DefaultMessageFormatter", "NoOpMessageFormatter"))
	if err != nil {
		return err
	}
	plan, err := t.planConsumer(line)
	if err != nil {
		return err
	}
	ctx, cancel := t.interruptible(ctx)
	defer cancel()
	return cmp.Or((&consumerRun{tool: t, plan: plan}).run(ctx), signalStatus(ctx))
}

func (t *tool) planConsumer(line options.Line) (*consumerPlan, error) {
	formatter, err1 := t.readProperties(line, "formatter-config", "formatter-property")
	p, err2 := t.readProperties(line, "command-config", "command-property")
	most, err3 := line.Int("max-messages", unlimited)
	idle, err4 := line.Int("timeout-ms", unlimited)
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return nil, err
	}
	formatter.override(line, map[string]string{"key-deserializer": "key.deserializer", "value-deserializer": "value.deserializer"})
	p.override(line, map[string]string{"isolation-level": "isolation.level"})
	p.unsupported("no class of Java can be loaded here", "interceptor.classes")
	plan := &consumerPlan{
		format: newRecordFormat(formatter), most: int(most), idleMax: time.Duration(idle) * time.Millisecond,
		skipsBad: line.Has("skip-message-on-error"), reset: resetOf(line, p),
		committed: p.oneOf("isolation.level", "read_uncommitted", "read_committed") == "read_committed",
	}
	if className(line.Value("formatter")) == "NoOpMessageFormatter" {
		plan.format.columns = nil
	}
	plan.options = plan.fetchOptions(p)
	var err error
	if line.Has("partition") {
		err = plan.assign(line, p)
	} else {
		err = plan.subscribe(line, p)
	}
	if err != nil {
		return nil, err
	}
	if plan.config, err = clientConfig(line, p, "console-consumer"); err != nil {
		return nil, err
	}
	return plan, cmp.Or(t.check(formatter), t.check(p))
}

// resetOf returns the effective auto.offset.reset, which --from-beginning sets to "earliest".
func resetOf(line options.Line, p *properties) string {
	if !line.Has("from-beginning") {
		return p.oneOf("auto.offset.reset", "latest", "earliest", "none")
	}
	if p.text("auto.offset.reset", "earliest") != "earliest" {
		p.refuse("auto.offset.reset", "it contradicts --from-beginning")
	}
	return "earliest"
}

func (c *consumerPlan) fetchOptions(p *properties) []kgo.Opt {
	reset := map[string]kgo.Offset{"earliest": kgo.NewOffset().AtStart(), "latest": kgo.NewOffset().AtEnd(), "none": kgo.NoResetOffset()}
	// Control records are kept, so that the committed offsets move past transaction markers and the group shows no
	// lag.
	opts := []kgo.Opt{kgo.ConsumeStartOffset(reset[c.reset]), kgo.ConsumeResetOffset(reset[c.reset]), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(500 * time.Millisecond), kgo.Rack(p.text("client.rack", ""))}
	if c.committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if p.boolean("allow.auto.create.topics", true) {
		opts = append(opts, kgo.AllowAutoTopicCreation())
	}
	return opts
}

// assign configures the consumer to read one partition, without a group.
func (c *consumerPlan) assign(line options.Line, p *properties) error {
	if _, ok := p.lookup("group.id"); ok || line.Has("group") {
		return errors.New("a group and --partition cannot be specified together")
	}
	partition, err := line.Int("partition", 0)
	if err != nil || partition < 0 {
		return fmt.Errorf("--partition %s: expected a number that is not negative", line.Value("partition"))
	}
	from := kgo.NewOffset().AtEnd()
	switch offset := strings.ToLower(line.Value("offset")); {
	case offset == "earliest" || line.Has("from-beginning"):
		from = kgo.NewOffset().AtStart()
	case line.Has("offset") && offset != "latest":
		n, err := strconv.ParseUint(offset, 10, 63)
		if err != nil {
			return fmt.Errorf("--offset %s: expected earliest, latest, or a number that is not negative", offset)
		}
		from = kgo.NewOffset().At(int64(n))
	}
	c.options = append(c.options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{line.Value("topic"): {partition: from}}))
	return nil
}

// subscribe configures the consumer to join a group. Without a group id it makes up a new group, which by default
// commits no offsets.
func (c *consumerPlan) subscribe(line options.Line, p *properties) error {
	group, isNamed := p.lookup("group.id")
	if line.Has("group") {
		if isNamed && group != line.Value("group") {
			return errors.New("--group and the property group.id must match")
		}
		group, isNamed = line.Value("group"), true
	}
	if !isNamed {
		group = fmt.Sprint("console-consumer-", rand.IntN(100_000))
	}
	if group = strings.TrimSpace(group); group == "" {
		return errors.New("the name of the group is empty")
	}
	c.isMember = true
	c.hasCommits = p.boolean("enable.auto.commit", isNamed)
	c.options = append(c.options, kgo.ConsumerGroup(group), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())
	c.options = append(c.options, memberOptions(p)...)
	if line.Has("topic") {
		c.options = append(c.options, kgo.ConsumeTopics(line.Value("topic")))
		return nil
	}
	pattern, err := wholeName(line.Value("include"))
	if err != nil {
		return err
	}
	c.options = append(c.options, kgo.ConsumeRegex(), kgo.ConsumeTopics(pattern.String()), kgo.MetadataMaxAge(5*time.Second))
	return nil
}

var balancers = map[string]func() kgo.GroupBalancer{
	"RangeAssignor": kgo.RangeBalancer, "RoundRobinAssignor": kgo.RoundRobinBalancer, "StickyAssignor": kgo.StickyBalancer,
	"CooperativeStickyAssignor": kgo.CooperativeStickyBalancer,
}

// memberOptions returns the group protocol, assignor and timeout options, with Java's defaults so that the tool can
// share a group with Java consumers.
func memberOptions(p *properties) (opts []kgo.Opt) {
	if id := p.text("group.instance.id", ""); id != "" {
		opts = append(opts, kgo.InstanceID(id))
	}
	if p.oneOf("group.protocol", "classic", "consumer") == "consumer" {
		return append(opts, kgo.ServerSideBalancer())
	}
	var chosen []kgo.GroupBalancer
	for class := range strings.SplitSeq(p.text("partition.assignment.strategy", "RangeAssignor,CooperativeStickyAssignor"), ",") {
		if balancer, ok := balancers[className(strings.TrimSpace(class))]; ok {
			chosen = append(chosen, balancer())
		} else {
			p.refuse("partition.assignment.strategy", "no class of Java can be loaded here; expected Kafka's own assignors")
		}
	}
	return append(opts, kgo.Balancers(chosen...), kgo.SessionTimeout(p.millis("session.timeout.ms", 45*time.Second)),
		kgo.HeartbeatInterval(p.millis("heartbeat.interval.ms", 3*time.Second)))
}
