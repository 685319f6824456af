package topics

import (
	"fmt"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
)

// nameKeys are the keys whose values are names and so stay strings: a topic called 007 must not become 7.
var nameKeys = []string{"name", "topic", "topicName"}

// topicsIn converts one document of a `topic apply` file to a list of topics in the short form (name, partitions,
// replicas, configs). `others` counts the parts that are meant for `user apply`.
func topicsIn(document *command.Node) (topics any, others int, err error) {
	switch kind := document.Kind(); kind {
	case "":
	case "KafkaTopic":
		short, err := fromStrimzi(document)
		return []any{short}, 0, err
	case "KafkaUser", "Secret":
		return nil, 1, nil
	default:
		return nil, 0, document.Errorf("a resource of kind %s is not a KafkaTopic", display.Clean(kind))
	}
	if document.Get("topics") == nil && document.Get("users") == nil && document.Get("quotas") == nil {
		if document.Shape == command.Map {
			return []any{document.Plain(nameKeys...)}, 0, nil
		}
		return document.Plain(nameKeys...), 0, nil
	}
	for _, section := range document.Items {
		switch section.Key {
		case "topics":
			if topics, err = topicsSection(section); err != nil {
				return nil, 0, err
			}
		case "users", "quotas":
			others++
		default:
			return nil, 0, section.Errorf("unknown field %q; expected topics, users or quotas", section.Key)
		}
	}
	return topics, others, nil
}

// topicsSection reads the `topics` section, which is either a list of topics or a map keyed by topic name.
func topicsSection(section *command.Node) (any, error) {
	if section.Shape != command.Map {
		return section.Plain(nameKeys...), nil
	}
	var list []any
	for _, topic := range section.Items {
		short, isMap := topic.Plain().(map[string]any)
		switch {
		case topic.Shape == command.Empty:
			short = map[string]any{}
		case !isMap || topic.Get("name") != nil || topic.Get("topic") != nil:
			return nil, topic.Errorf("expected a list of topics, or NAME: with partitions, replicas and configs below it")
		}
		short["name"] = topic.Key
		list = append(list, short)
	}
	return list, nil
}

// fromStrimzi converts a Strimzi KafkaTopic resource to the short form (name, partitions, replicas, configs).
func fromStrimzi(resource *command.Node) (map[string]any, error) {
	short := map[string]any{"name": resource.TextAt("metadata", "name")}
	if spec := resource.Get("spec"); spec != nil {
		for _, field := range spec.Items {
			switch field.Key {
			case "topicName":
				short["name"] = field.Text
			case "partitions", "replicas":
				short[field.Key] = field.Plain()
			case "config":
				short["configs"] = field.Plain()
			default:
				return nil, field.Errorf("KafkaTopic %v: spec.%s is unknown", short["name"], display.Clean(field.Key))
			}
		}
	}
	if short["name"] == "" {
		return nil, resource.Errorf("a KafkaTopic has neither metadata.name nor spec.topicName")
	}
	return short, nil
}

// settingText formats a config value as brokers expect it: the list [compact, delete] becomes "compact,delete". It
// returns false for null or nested values.
func settingText(value any) (text string, ok bool) {
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	items := make([]string, len(list))
	for i, item := range list {
		switch item.(type) {
		case nil, []any, map[string]any:
			return "", false
		}
		items[i] = fmt.Sprint(item)
	}
	return strings.Join(items, ","), true
}
