package main

import (
	"fmt"
	"strings"

	"holdfast/internal/config"
)

const settingsIntro = `Every setting of a [topic](#topic-settings) and of a [broker](#broker-settings), and those of Apache Kafka that are
[accepted without effect](#settings-without-effect). ` + "`holdfast config keys`" + ` lists them in a terminal.`

const topicIntro = "Set them with `holdfast topic create TOPIC --set KEY=VALUE` or `holdfast topic alter`, at any time. " +
	"A topic without a value of its own takes that of the broker setting; where there are several, the first that is set. " +
	"The guide says [which value counts](../guide/retention.md#which-value-counts) when brokers differ."

const brokerIntro = "Set them in the file of `holdfast server --config FILE`, in the environment, or with `--set KEY=VALUE`. " +
	"Flags override the environment, which overrides the file. " +
	"A variable begins with `HOLDFAST_`, `KAFKA_CFG_` or `KAFKA_`, the strongest first: `HOLDFAST_LOG_DIRS` is `log.dirs`." + `

- *dynamic*: ` + "`holdfast cluster config set`" + ` changes it while the broker runs. The others need a restart.
- *for the whole cluster*: a file may not have it. It is set only while the cluster runs.
- *per listener*: ` + "`listener.name.NAME.`" + ` before it sets it for one listener, whose name is in lower case there.
- *secret*: its value is never shown.

The defaults of topics, such as ` + "`log.segment.bytes`" + `, are among the [topic settings](#topic-settings). They are dynamic, and
have the values and the default of their topic setting, unless they are listed here.`

const groupIntro = "`holdfast group config set` gives them to one group, within the limits that the broker settings " +
	"`group.consumer.*` and `group.share.*` set. Members of the classic protocol choose their own timeouts."

const ignoredIntro = "They are accepted so that Kafka's files and tools work. So are whole groups, such as `zookeeper.*` and `log4j.*`. " +
	"A value that would decide who gets in [is refused](security.md#kafkas-settings-that-are-refused). " +
	"`holdfast config check FILE` says what becomes of each line of a file, " +
	"and `holdfast config keys -O json` has their types and defaults."

func writeSettings(p *page) error {
	p.add("# Settings\n\n%s", settingsIntro)
	var topic, broker [][]string
	topicKeys := map[string]config.Key{} // by the name of the broker setting that holds the default
	for _, k := range config.TopicKeys() {
		if k.Ignored != "" {
			continue
		}
		var names []string
		for _, s := range k.Broker {
			names = append(names, s.Name)
			topicKeys[s.Name] = k
		}
		topic = append(topic, []string{code(k.Name), values(k), defaultOf(k), code(names...), prose(k.Doc)})
	}
	for _, k := range config.BrokerKeys() {
		if k.Ignored != "" || repeatsTopicKey(k, topicKeys[k.Name]) {
			continue
		}
		doc := strings.TrimSuffix(k.Doc, " "+topicKeys[k.Name].Doc)
		broker = append(broker, []string{code(k.Name), values(k), defaultOf(k), notes(k), prose(doc)})
	}
	p.add("## Topic settings\n\n%s", topicIntro)
	p.table([]string{"setting", "values", "default", "broker setting", "meaning"}, topic)
	var group [][]string
	for _, k := range config.GroupKeys() {
		if k.Ignored != "" {
			continue
		}
		ofBroker := ""
		if len(k.Broker) > 0 {
			ofBroker = code(k.Broker[0].Name)
		}
		group = append(group, []string{code(k.Name), values(k), defaultOf(k), ofBroker, prose(k.Doc)})
	}
	p.add("## Group settings\n\n%s", groupIntro)
	p.table([]string{"setting", "values", "default", "broker setting", "meaning"}, group)
	p.add("## Broker settings\n\n%s", brokerIntro)
	p.table([]string{"setting", "values", "default", "notes", "meaning"}, broker)
	p.add("## Settings without effect\n\n%s", ignoredIntro)
	p.table([]string{"topic settings", "why they have no effect"}, ignoredRows(config.TopicKeys()))
	p.table([]string{"group settings", "why they have no effect"}, ignoredRows(config.GroupKeys()))
	p.table([]string{"broker settings", "why they have no effect"}, ignoredRows(config.BrokerKeys()))
	return nil
}

// repeatsTopicKey reports whether the row of a topic setting, with brokerIntro, says everything about a broker setting.
func repeatsTopicKey(broker, topic config.Key) bool {
	return broker.Doc == "The default of the topic setting "+topic.Name+". "+topic.Doc &&
		notes(broker) == "dynamic" && values(broker) == values(topic) && defaultOf(broker) == defaultOf(topic)
}

// ignoredRows lists the settings without effect, in one row for each reason.
func ignoredRows(keys []config.Key) [][]string {
	var rows [][]string
	rowOf := map[string]int{}
	for _, k := range keys {
		if at, listed := rowOf[k.Ignored]; listed {
			rows[at][0] += ", " + code(k.Name)
		} else if k.Ignored != "" {
			rowOf[k.Ignored] = len(rows)
			rows = append(rows, []string{code(k.Name), prose(k.Ignored)})
		}
	}
	return rows
}

// values describes a setting's type and allowed values, such as "int, at least 1".
func values(k config.Key) string {
	text := k.Type.String()
	if k.Rule.Text != "" {
		text += ", " + prose(k.Rule.Text)
	}
	if k.Least != nil {
		text += fmt.Sprintf("; less than %d counts as that", *k.Least)
	}
	if k.Most > 0 {
		text += fmt.Sprintf("; more than %d counts as that", k.Most)
	}
	return text
}

func defaultOf(k config.Key) string {
	if k.Derived != "" {
		return prose(k.Derived)
	}
	return code(k.Default)
}

func notes(k config.Key) string {
	var words []string
	for _, note := range []struct {
		holds bool
		word  string
	}{{k.Dynamic, "dynamic"}, {k.PerListener, "per listener"}, {k.Sensitive, "secret"}, {k.Deprecated, "deprecated"}} {
		if note.holds {
			words = append(words, note.word)
		}
	}
	return strings.Join(words, ", ")
}
