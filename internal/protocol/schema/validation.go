package schema

import "strings"

// Strategy is a subject name strategy, which says under which subject a serializer registers a schema.
type Strategy string

// The strategies of Confluent's serializers.
const (
	TopicName       Strategy = "TopicNameStrategy"
	TopicRecordName Strategy = "TopicRecordNameStrategy"
	RecordName      Strategy = "RecordNameStrategy"
)

// Part is the key or the value of a record.
type Part string

// The parts, as the names of subjects and settings spell them.
const (
	Key   Part = "key"
	Value Part = "value"
)

// Validation holds the strategies by which a topic validates schema ids. A part with an empty strategy is not validated.
type Validation struct{ Key, Value Strategy }

// IsOn reports whether keys or values are validated.
func (v Validation) IsOn() bool { return v != Validation{} }

// Rules returns a rule for each part that the topic validates.
func (v Validation) Rules(topic string) (rules []SubjectRule) {
	if v.Key != "" {
		rules = append(rules, SubjectRule{Topic: topic, Part: Key, Strategy: v.Key})
	}
	if v.Value != "" {
		rules = append(rules, SubjectRule{Topic: topic, Part: Value, Strategy: v.Value})
	}
	return rules
}

// SubjectRule says to which subjects the schemas of a topic's keys or values must belong.
type SubjectRule struct {
	Topic    string
	Part     Part
	Strategy Strategy
}

// Fits reports whether a serializer with the rule's strategy could have chosen the subject. The record's name is not
// compared, so that a broker parses neither a schema nor Protobuf's message indexes.
func (r SubjectRule) Fits(subject string) bool {
	switch r.Strategy {
	case TopicRecordName:
		return TopicOf(subject) == subject && strings.HasPrefix(subject, r.Topic+"-")
	case RecordName:
		return TopicOf(subject) == subject
	}
	return subject == r.Topic+"-"+string(r.Part)
}

// String names the subjects that fit, for a message.
func (r SubjectRule) String() string {
	switch r.Strategy {
	case TopicRecordName:
		return "a subject named " + r.Topic + "-RECORD_NAME"
	case RecordName:
		return "a subject named after the record"
	}
	return "the subject " + r.Topic + "-" + string(r.Part)
}
