package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// StartupTopic is a topic that a broker creates at startup if the topic does not exist. Fields that are zero or
// empty take the broker's defaults.
type StartupTopic struct {
	Name       string
	Partitions int
	Replicas   int
	Policy     string // the topic's cleanup.policy
}

// startupTopicsMax limits the number of topics in KAFKA_CREATE_TOPICS, because all of the topics are created by a
// single controller command.
const startupTopicsMax = 1000

// readTopics parses KAFKA_CREATE_TOPICS into the list of topics to create at startup.
func (x *script) readTopics() {
	topics, err := parseStartupTopics(x.variables[topicsVariable], cmp.Or(x.variables[separatorVariable], ","))
	if err != nil {
		x.refuse(topicsVariable, err.Error())
	}
	x.container.Topics = topics
}

// parseStartupTopics parses a list of NAME:PARTITIONS:REPLICAS[:POLICY] items. Every character in `separators`
// splits items, as with a shell's IFS. Whitespace also splits items, because no topic name contains whitespace.
func parseStartupTopics(text, separators string) (topics []StartupTopic, err error) {
	items := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(separators+" \t\r\n\"", r) })
	if len(items) > startupTopicsMax {
		return nil, fmt.Errorf("%d topics, at most %d; create the others with kafka-topics", len(items), startupTopicsMax)
	}
	for _, item := range items {
		// In "a:1:1:compact,delete", the word after the comma continues the cleanup policy and is not a new topic.
		if last := len(topics) - 1; last >= 0 && isPolicy(item) && isPolicy(topics[last].Policy) {
			topics[last].Policy += "," + item
			continue
		}
		t, err := parseStartupTopic(item)
		if err != nil {
			return nil, fmt.Errorf("%q: %w; expected NAME:PARTITIONS:REPLICAS, or NAME:PARTITIONS:REPLICAS:compact", clip(item), err)
		}
		if i := slices.IndexFunc(topics, func(o StartupTopic) bool { return o.Name == t.Name }); i < 0 {
			topics = append(topics, t)
		} else if topics[i] != t {
			return nil, fmt.Errorf("topic %s is listed twice, with different values; remove one", clip(t.Name))
		}
	}
	return topics, nil
}

func isPolicy(word string) bool { return word == "compact" || word == "delete" }

func parseStartupTopic(item string) (StartupTopic, error) {
	fields := strings.Split(item, ":")
	if len(fields) > 4 || fields[0] == "" {
		return StartupTopic{}, fmt.Errorf("it has %d parts, of which the first is %q", len(fields), clip(fields[0]))
	}
	fields = append(fields, "", "", "")
	t := StartupTopic{Name: fields[0], Policy: fields[3]}
	for i, count := range []*int{&t.Partitions, &t.Replicas} {
		n, err := strconv.ParseInt(cmp.Or(fields[i+1], "0"), 10, 32)
		if err != nil || fields[i+1] != "" && n < 1 {
			return StartupTopic{}, fmt.Errorf("%q is not a number from 1", clip(fields[i+1]))
		}
		*count = int(n)
	}
	if t.Policy != "" && slices.ContainsFunc(strings.Split(t.Policy, ","), func(word string) bool { return !isPolicy(word) }) {
		return StartupTopic{}, fmt.Errorf("%q is not a cleanup policy", clip(t.Policy))
	}
	return t, nil
}
