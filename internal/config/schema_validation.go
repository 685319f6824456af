package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/protocol/schema"
)

// strategyPackage may stand before the name of a subject name strategy.
const strategyPackage = "io.confluent.kafka.serializers.subject."

// vendorNames are the two names of one topic setting.
type vendorNames struct{ confluent, redpanda string }

// validationKeys are the topic settings with which the schema ids of keys or of values are validated.
type validationKeys struct {
	part             schema.Part
	enable, strategy vendorNames
}

var (
	keyValidation = validationKeys{part: schema.Key,
		enable:   vendorNames{"confluent.key.schema.validation", "redpanda.key.schema.id.validation"},
		strategy: vendorNames{"confluent.key.subject.name.strategy", "redpanda.key.subject.name.strategy"}}
	valueValidation = validationKeys{part: schema.Value,
		enable:   vendorNames{"confluent.value.schema.validation", "redpanda.value.schema.id.validation"},
		strategy: vendorNames{"confluent.value.subject.name.strategy", "redpanda.value.subject.name.strategy"}}

	schemaValidationTable = slices.Concat(keyValidation.rows(), valueValidation.rows())
)

func (k validationKeys) rows() []Key {
	names := oneOf(string(schema.TopicName), string(schema.TopicRecordName), string(schema.RecordName))
	rule := Rule{Text: names.Text, Check: func(v Value) error { return names.Check(Value{Text: plainValue(v.Text)}) }}
	return slices.Concat(
		k.enable.rows(Key{Type: Bool, Default: "false",
			Doc: fmt.Sprintf("Whether a batch is refused if a %s in it lacks the id of a schema that is registered for the topic.",
				k.part)}),
		k.strategy.rows(Key{Type: String, Default: string(schema.TopicName), Rule: rule,
			Doc: fmt.Sprintf("Which subjects count for %s. Confluent's Java package may stand before the name.", k.enable.confluent)}))
}

func (n vendorNames) rows(k Key) []Key {
	k.Name, k.OnlyWhereSet, k.Travel = n.confluent, true, copied
	synonym := k
	synonym.Name, synonym.Doc = n.redpanda, "Another name for "+n.confluent+"."
	return []Key{k, synonym}
}

// plainValue returns a boolean or a strategy in the one spelling in which it is compared.
func plainValue(text string) string {
	if text = strings.TrimSpace(text); strings.EqualFold(text, "true") || strings.EqualFold(text, "false") {
		return strings.ToLower(text)
	}
	return strings.TrimPrefix(text, strategyPackage)
}

// valueIn returns the setting's plain value, or "" if it is not set. Of two different values the larger one counts, so true wins.
func (n vendorNames) valueIn(topic map[string]string) string {
	return max(plainValue(topic[n.confluent]), plainValue(topic[n.redpanda]))
}

func (k validationKeys) strategyIn(topic map[string]string) schema.Strategy {
	return cmp.Or(schema.Strategy(k.strategy.valueIn(topic)), schema.TopicName)
}

func (k validationKeys) isOnIn(topic map[string]string) bool {
	return k.enable.valueIn(topic) == "true"
}

// SubjectStrategies returns the strategies among a topic's settings for both parts, whether or not validation is on.
func SubjectStrategies(topic map[string]string) schema.Validation {
	return schema.Validation{Key: keyValidation.strategyIn(topic), Value: valueValidation.strategyIn(topic)}
}

// SchemaValidation returns what a topic with these settings validates. There are no broker defaults.
func SchemaValidation(topic map[string]string) (v schema.Validation) {
	if keyValidation.isOnIn(topic) {
		v.Key = keyValidation.strategyIn(topic)
	}
	if valueValidation.isOnIn(topic) {
		v.Value = valueValidation.strategyIn(topic)
	}
	return v
}

// WithoutValidation returns a topic's settings without those that validate the schema ids of one part of its records.
func WithoutValidation(topic map[string]string, part schema.Part) map[string]string {
	left := maps.Clone(topic)
	for _, k := range []validationKeys{keyValidation, valueValidation} {
		if k.part == part {
			for _, row := range k.rows() {
				delete(left, row.Name)
			}
		}
	}
	return left
}

// IsSchemaValidationKey reports whether a topic setting belongs to the validation of schema ids.
func IsSchemaValidationKey(name string) bool {
	return slices.ContainsFunc(schemaValidationTable, func(k Key) bool { return k.Name == name })
}

// IsSchemaValidationDefault reports whether a topic setting belongs to the validation of schema ids, and has its default value.
func IsSchemaValidationDefault(name, value string) bool {
	return slices.ContainsFunc(schemaValidationTable, func(k Key) bool { return k.Name == name && k.Default == plainValue(value) })
}

// vendorConflicts returns the settings that have different values under their two names.
func vendorConflicts(topic map[string]string) (problems []InvalidSetting) {
	for _, n := range []vendorNames{keyValidation.enable, keyValidation.strategy, valueValidation.enable, valueValidation.strategy} {
		if a, b := topic[n.confluent], topic[n.redpanda]; a != "" && b != "" && plainValue(a) != plainValue(b) {
			problems = append(problems, InvalidSetting{Resolved: true, Err: &ValueError{Key: n.redpanda, Value: clip(b),
				Cause: fmt.Sprintf("it is another name for %s, which is %s; remove one of them", n.confluent, clip(a))}})
		}
	}
	return problems
}

// mirrored returns the settings that a mirror takes from its source topic. It takes none if the source does not validate the
// part, or has a strategy of its own, because validation by another strategy would refuse every write.
func (k validationKeys) mirrored(ofSource map[string]string) map[string]string {
	if !k.isOnIn(ofSource) {
		return nil
	}
	settings := map[string]string{}
	for _, name := range []string{k.enable.confluent, k.enable.redpanda, k.strategy.confluent, k.strategy.redpanda} {
		if value := ofSource[name]; value != "" {
			settings[name] = value
		}
	}
	if len(vendorConflicts(settings)) > 0 { // The source may describe the name that is not set with its default.
		maps.DeleteFunc(settings, IsSchemaValidationDefault)
	}
	if ValidateTopic(settings) != nil {
		return nil
	}
	return settings
}
