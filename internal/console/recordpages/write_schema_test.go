package recordpages

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/ops/decode/decodetest"
)

func TestWrite_EncodesWithTheTopicsSchemas(t *testing.T) {
	t.Parallel()
	fake := decodetest.NewRegistry(t)
	f := withSamples(t, fake.Client(t))
	f.page(orders+"/write", "!schema")

	const path = "/topics/avro/records/write"
	f.create("avro", 1)
	fake.Fake.SeedSchema("avro-key", 1, decodetest.FreeID, sr.Schema{Type: sr.TypeProtobuf,
		Schema: `syntax = "proto3"; message Other {} message Key { int32 n = 1; }`})
	form := f.decoded(path, "Values are Avro, with version 1 of subject avro-value", "Keys are Protobuf", "Protobuf message of the key")
	if strings.Count(form.Body, `value="schema" selected`) != 2 {
		t.Errorf("the schemas are not selected:\n%s", form.Body)
	}
	sample := decodetest.Samples()[0]
	typed := url.Values{"key": {`{"n":7}`}, "key-as": {asSchema}, "key-message": {"Key"}, "value-as": {asSchema},
		"value": {"{\"id\": 1,\r\n\"customer\": {\"name\": 5}}"}}
	f.want(f.b.Post(path, typed), http.StatusUnprocessableEntity, "Nothing was written", "line 2: field customer.name: expected a string")
	typed.Set("value", sample.JSON)
	f.want(f.b.Post(path, typed), http.StatusOK, "partition 0, offset 0")
	for part, want := range map[string][]byte{"value": sample.Value, "key": decodetest.Framed(decodetest.FreeID, "\x02\x02\x08\x07")} {
		if got := f.b.Get("/topics/avro/records/0/0/" + part).Body; got != string(want) {
			t.Errorf("the %s is %q", part, got)
		}
	}

	const warning = "the value is not encoded with a schema"
	f.decoded("/topics/avro/records/0/0/again?plan=1", "Write the record", "!"+warning)
	f.create("dead", 1)
	f.want(f.b.Post("/topics/dead/records/write", url.Values{"value": {`{"id": 7}`}}), http.StatusOK, "offset 0")
	f.decoded("/topics/dead/records/0/0/again?plan=1&to=avro", "subject avro-value", warning)
	f.page("/topics/dead/records/0/0/again?plan=1", "Write the record", "!"+warning)

	fake.Fail(http.StatusServiceUnavailable)
	f.page(path, "It is not known whether this topic has a schema")
	f.want(f.b.Post(path, typed), http.StatusUnprocessableEntity, "Nothing was written", "cannot be encoded")
}
