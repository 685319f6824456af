//go:build rig

package registry_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

// What a real serializer has written for a topic passes the validation of that topic, and of no other.
func TestTopicsValidateWhatSerializersWrite(t *testing.T) {
	brokers := schemas.Brokers(t, 3)
	records := writeAll(t, client{python, schemas.Python(t.Context(), t, "testdata/client.py").Args}, brokers)
	for i, v := range variants() {
		if v.shape == referring && v.isBuilt && !v.inHeader { // doWithFranz writes only these.
			r := prepare(t, franz, v, i, brokers)
			got := doWithFranz(t, []job{r.job})[0]
			if got.Error != "" {
				t.Fatalf("franz-go writes %+v: %s", v, got.Error)
			}
			r.job.Payload = got.Payload
			records = append(records, r)
		}
	}
	cl := rig.NewClient(t, brokers[0].Addr)
	settings := map[string]*string{"confluent.value.schema.validation": new("true")}
	create := func(topic string) {
		_, err := kadm.NewClient(cl).CreateTopic(t.Context(), 1, 3, settings, topic)
		check(t, err)
	}
	create("other")
	for _, r := range records {
		create(r.job.Topic)
	}
	for _, r := range records {
		for topic, want := range map[string]error{r.job.Topic: nil, "other": kerr.InvalidRecord} {
			if err := cl.ProduceSync(t.Context(), r.sentTo(topic)).FirstErr(); !errors.Is(err, want) {
				t.Errorf("%+v of %s in topic %s: %v, want %v", r.variant, r.writer, topic, err, want)
			}
		}
	}
	t.Logf("%d records", len(records))
}

func (r record) sentTo(topic string) *kgo.Record {
	sent := &kgo.Record{Topic: topic, Value: r.job.Payload}
	if r.inHeader {
		sent.Headers = []kgo.RecordHeader{{Key: "__value_schema_id", Value: r.job.Header}}
	}
	return sent
}
