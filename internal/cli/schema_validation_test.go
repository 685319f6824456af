package cli_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const validatesValues = "confluent.value.schema.validation=true"

func TestSchemaValidation_Commands(t *testing.T) {
	t.Parallel()
	addr, cl := withRecords(t, 1, &kgo.Record{Value: []byte("plain")}, &kgo.Record{})
	run := func(input, line string) result { return hf(t, input, append(strings.Fields(line), "-b", addr)...) }
	run("", "topic create new -c "+validatesValues).want(t, 0, "no schema under the subject new-value")
	run("", "topic alter t --dry-run --set "+validatesValues).want(t, 0, "no schema under the subject t-value", "holdfast schema check t")
	own, other := registeredID(t, addr, "t-value", `"int"`), registeredID(t, addr, "u-value", `"long"`)
	records := []*kgo.Record{{Value: behindID(own, "\x00")}, {Value: behindID(other, "\x00")}}
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	run("", "schema check t").want(t, 0, fmt.Sprint("would refuse 1 without an id, and 1 with an id that does not fit, such as ", other))
	run("", "topic alter t --set "+validatesValues).want(t, 0)
	run("", "topic alter t --set redpanda.value.schema.id.validation=false").want(t, 1, "another name")
	run("", "topic alter __schemas --set "+validatesValues).want(t, 1, "no schema ids")
	run("7\n", "produce t --encode").want(t, 0)
	run("7\n", "produce t").want(t, 1, "INVALID_RECORD", "The value has no schema id", "--encode")
	run("", "producer describe holdfast").want(t, 0, "INVALID_RECORD", "KafkaAvroSerializer", "t-value")
	run("", "topic delete t --yes").want(t, 0)
	run("", "topic undelete t --as old").want(t, 0, "the subject old-value")
	run("", "topic alter old --delete confluent.value.schema.validation").want(t, 0)
	run("7\n", "produce old").want(t, 0)
}
