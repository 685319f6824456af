package settings_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
)

const (
	describedFile = "testdata/described.txt"
	acceptedFile  = "testdata/accepted.txt"
)

// table maps "SCOPE SETTING" to the fields of a description, or to values. As text, its fields are separated by tabs.
type table map[string][]string

func parseTable(text string) table {
	rows := table{}
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		rows[fields[0]] = fields[1:]
	}
	return rows
}

func (rows table) String() string {
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		text.WriteString(key + "\t" + strings.Join(rows[key], "\t") + "\n")
	}
	return text.String()
}

var resources = map[string]kmsg.DescribeConfigsRequestResource{
	"topic":   {ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders"},
	"broker":  {ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
	"cluster": {ResourceType: kmsg.ConfigResourceTypeBroker},
	"group":   {ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "billing"},
	"metrics": {ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "producers"},
}

// fieldNames names the fields of a description.
var fieldNames = []string{"value", "type", "source", "read-only", "sensitive"}

func description(value *string, kind string, source kmsg.ConfigSource, readOnly, sensitive bool) []string {
	text := "null"
	if value != nil {
		text = strconv.Quote(*value)
	}
	return []string{text, kind, source.String(), strconv.FormatBool(readOnly), strconv.FormatBool(sensitive)}
}

// describeAll describes every resource, changes some settings, and adds what differs then under the scope "changed-SCOPE".
func describeAll(t *testing.T, c *kgo.Client) table {
	rows := createTopic(t, c)
	for scope := range resources {
		maps.Copy(rows, describe(t, c, scope))
	}
	for _, change := range [][3]string{
		{"topic", "cleanup.policy", "compact, delete"}, {"topic", "preallocate", "TRUE"}, {"topic", "segment.ms", " 3600000"},
		{"topic", "min.cleanable.dirty.ratio", "0.25"}, {"cluster", "log.retention.ms", "7200000"},
		{"broker", "message.max.bytes", "2000000"}, {"broker", "leader.replication.throttled.rate", "1000000"},
		{"group", "consumer.session.timeout.ms", "50000"}, {"group", "share.auto.offset.reset", "earliest"},
	} {
		scope, key := change[0], change[0]+" "+change[1]
		if err := alter(t, c, key, change[2], false); err != nil {
			t.Fatal(err)
		}
		polling.Until(t, "the change of "+key, func() bool { return !slices.Equal(describe(t, c, scope)[key], rows[key]) })
	}
	for scope := range resources {
		for key, fields := range describe(t, c, scope) {
			if !slices.Equal(fields, rows[key]) {
				rows["changed-"+key] = fields
			}
		}
	}
	return rows
}

// createTopic returns the settings in the response to CreateTopics, which have no type.
func createTopic(t *testing.T, c *kgo.Client) table {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: resources["topic"].ResourceName, NumPartitions: 1, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.bytes", Value: new("1000000000")}}}}
	got := brokertest.Request[*kmsg.CreateTopicsResponse](t, c, q).Topics[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		t.Fatal(err)
	}
	rows := table{}
	for _, s := range got.Configs {
		rows["created "+s.Name] = description(s.Value, "-", kmsg.ConfigSource(s.Source), s.ReadOnly, s.IsSensitive)
	}
	return rows
}

func describe(t *testing.T, c *kgo.Client, scope string) table {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = append(q.Resources, resources[scope])
	var got kmsg.DescribeConfigsResponseResource
	polling.Until(t, "a description of the "+scope, func() bool { // Kafka's broker learns of a new topic after a moment.
		got = brokertest.Request[*kmsg.DescribeConfigsResponse](t, c, q).Resources[0]
		return got.ErrorCode == 0
	})
	rows := table{}
	for _, s := range got.Configs {
		rows[scope+" "+s.Name] = description(s.Value, s.ConfigType.String(), s.Source, s.ReadOnly, s.IsSensitive)
	}
	return rows
}

// alter sets the setting "SCOPE SETTING", and returns the broker's refusal.
func alter(t *testing.T, c *kgo.Client, key, value string, validateOnly bool) error {
	scope, name, _ := strings.Cut(key, " ")
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.ValidateOnly = validateOnly
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: resources[scope].ResourceType, ResourceName: resources[scope].ResourceName,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}}}
	got := brokertest.Request[*kmsg.IncrementalAlterConfigsResponse](t, c, q).Resources[0]
	err := kerr.ErrorForCode(got.ErrorCode)
	if err != nil && got.ErrorMessage != nil {
		return fmt.Errorf("%s: %w", *got.ErrorMessage, err)
	}
	return err
}
