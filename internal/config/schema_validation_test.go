package config_test

import (
	"maps"
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/protocol/schema"
)

const (
	confluentOn, confluentStrategy = "confluent.value.schema.validation", "confluent.value.subject.name.strategy"
	redpandaOn, redpandaStrategy   = "redpanda.value.schema.id.validation", "redpanda.value.subject.name.strategy"
	javaRecordName                 = "io.confluent.kafka.serializers.subject.RecordNameStrategy"
)

func TestSchemaValidation_BothVendorsNames(t *testing.T) {
	for _, c := range []struct {
		set     map[string]string
		want    schema.Validation
		refusal string
	}{
		{set: map[string]string{confluentOn: "false", confluentStrategy: javaRecordName}},
		{set: map[string]string{confluentOn: " TRUE", redpandaOn: "true"}, want: schema.Validation{Value: schema.TopicName}},
		{set: map[string]string{"redpanda.key.schema.id.validation": "true"}, want: schema.Validation{Key: schema.TopicName}},
		{set: map[string]string{redpandaOn: "true", confluentStrategy: javaRecordName, redpandaStrategy: "RecordNameStrategy"},
			want: schema.Validation{Value: schema.RecordName}},
		{set: map[string]string{confluentOn: "true", redpandaOn: "false"}, refusal: "another name"},
		{set: map[string]string{confluentStrategy: javaRecordName, redpandaStrategy: "TopicNameStrategy"}, refusal: "another name"},
		{set: map[string]string{confluentStrategy: "com.example.RecordNameStrategy"}, refusal: "expected one of"},
	} {
		got, err := config.ResolveTopic(nil, c.set)
		if got.SchemaValidation != c.want || (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%v: %+v, %v", c.set, got.SchemaValidation, err)
		}
	}
}

func TestSchemaValidation_IsDescribedOnlyAsItWasSet(t *testing.T) {
	set, got := map[string]string{redpandaOn: "false", confluentStrategy: javaRecordName}, map[string]string{}
	for _, d := range config.Default().DescribeTopic(set, 1) {
		if config.IsSchemaValidationKey(d.Key.Name) {
			got[d.Key.Name] = *d.Value
		}
	}
	if !maps.Equal(got, set) {
		t.Errorf("described: %v", got)
	}
}

func TestSchemaValidation_AMirrorCopiesOnlyWhatIsOnAndValid(t *testing.T) {
	on := map[string]string{redpandaOn: "true", redpandaStrategy: javaRecordName}
	for _, c := range []struct{ source, want map[string]string }{
		{on, on},
		{map[string]string{redpandaOn: "true", redpandaStrategy: javaRecordName, confluentOn: "false"}, on},
		{map[string]string{confluentOn: "false", confluentStrategy: javaRecordName}, nil},
		{map[string]string{confluentOn: "true", confluentStrategy: "com.example.Own"}, nil},
	} {
		got := config.MirrorSettings(c.source, false)
		maps.DeleteFunc(got, func(name, _ string) bool { return !config.IsSchemaValidationKey(name) })
		if !maps.Equal(got, c.want) {
			t.Errorf("%v: %v", c.source, got)
		}
	}
}
