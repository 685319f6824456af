package topics

import (
	"errors"
	"fmt"
	"strings"
)

// joinedLists makes one value of each list among the settings.
func joinedLists(config any) any {
	settings, _ := config.(map[string]any)
	for key, value := range settings {
		if list, ok := value.([]any); ok {
			items := make([]string, len(list))
			for i, item := range list {
				items[i] = fmt.Sprint(item)
			}
			settings[key] = strings.Join(items, ",")
		}
	}
	return config
}

// ofStrimzi makes the short form of a KafkaTopic resource, or of a list of them as kubectl
// prints it. Other documents are returned as they are.
func ofStrimzi(document any) (any, error) {
	d, ok := document.(map[string]any)
	if !ok || d["kind"] == nil || d["apiVersion"] == nil {
		return document, nil
	}
	if items, ok := d["items"].([]any); ok && strings.HasSuffix(fmt.Sprint(d["kind"]), "List") {
		var all []any
		for _, item := range items {
			one, err := ofStrimzi(item)
			if err != nil {
				return nil, err
			}
			all = append(all, one)
		}
		return all, nil
	}
	if d["kind"] != "KafkaTopic" {
		return nil, fmt.Errorf("a resource of kind %v is not a KafkaTopic", d["kind"])
	}
	metadata, _ := d["metadata"].(map[string]any)
	spec, _ := d["spec"].(map[string]any)
	short := map[string]any{"name": metadata["name"]}
	for key, value := range spec {
		switch key {
		case "topicName":
			short["name"] = value
		case "partitions", "replicas":
			short[key] = value
		case "config":
			short["configs"] = joinedLists(value)
		default:
			return nil, fmt.Errorf("KafkaTopic %v: spec.%s is unknown", short["name"], key)
		}
	}
	if short["name"] == nil {
		return nil, errors.New("a KafkaTopic has neither metadata.name nor spec.topicName")
	}
	return short, nil
}
