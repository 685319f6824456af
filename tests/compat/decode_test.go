//go:build rig

package compat_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode/decodetest"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

// `consume --decode` must decode the keys and values that Confluent's serializers wrote.
func TestDecodeWhatConfluentWrote(t *testing.T) {
	began, b, registry := time.Now(), start(t), decodetest.NewRegistry(t).URL
	records := decodesAsWritten(t, b.addr, registry, schemas.InFront) + decodesAsWritten(t, b.addr, registry, schemas.InHeader)
	rig.Record(t, rig.Result{Rounds: records, Seconds: time.Since(began).Seconds(),
		What: "records of Confluent's Python serializers in three formats, with references and ids in front or in headers, " +
			"decode to the values that were written"})
}

// `consume --decode` must decode Confluent's records through a real registry, Apicurio, and recognize its error for
// an unknown schema id.
func TestDecodeThroughApicurio(t *testing.T) {
	began, b, registry := time.Now(), start(t), schemas.Apicurio(t)
	records := decodesAsWritten(t, b.addr, registry, schemas.InFront)

	topic := topicName("unknown")
	cl := rig.NewClient(t, b.addr, kgo.DefaultProduceTopic(topic))
	rig.CreateTopics(t, cl, rig.Topic{Name: topic, Partitions: 1})
	numberKey := &kgo.Record{Key: decodetest.Framed(0, "\x00\x00\x2a"), Value: decodetest.Framed(4711, "x")}
	if err := cl.ProduceSync(t.Context(), numberKey).FirstErr(); err != nil {
		t.Fatal(err)
	}
	got := consumeDecoded(t, b.addr, registry, topic)
	if len(got) != 1 || got[0].KeyError != "schema 0 is not in the registry" || got[0].ValueError != "schema 4711 is not in the registry" {
		t.Errorf("unknown ids: %+v", got)
	}
	rig.Record(t, rig.Result{Rounds: records, Seconds: time.Since(began).Seconds(),
		What: "records of Confluent's Python serializers in three formats, with references, decode through Apicurio " +
			schemas.ApicurioVersion})
}

func decodesAsWritten(t *testing.T, addr, registry string, id schemas.IDLocation) (records int) {
	t.Helper()
	topic := topicName("orders")
	rig.CreateTopics(t, rig.NewClient(t, addr), rig.Topic{Name: topic, Partitions: 1})
	written := schemas.Write(t, addr, registry, topic, id)
	read := consumeDecoded(t, addr, registry, topic)
	if len(read) != len(written) {
		t.Fatalf("%d records were written, and %d read", len(written), len(read))
	}
	for i, got := range read {
		want := written[i]
		if got.KeyError+got.ValueError != "" || got.Schema.Format != want.Format || (got.Schema.GUID != "") != (id == schemas.InHeader) {
			t.Errorf("%s, id in the %s: %+v %s %s", want.Format, id, got.Schema, got.KeyError, got.ValueError)
			continue
		}
		if diff := cmp.Diff(everyDigit(t, want.Key, want.Value), everyDigit(t, string(got.Key), string(got.Value))); diff != "" {
			t.Errorf("%s, id in the %s (-written +decoded):\n%s", want.Format, id, diff)
		}
	}
	return len(read)
}

type decodedRecord struct {
	Schema     struct{ Format, GUID string } `json:"value_schema"`
	Key        json.RawMessage               `json:"key_decoded"`
	Value      json.RawMessage               `json:"value_decoded"`
	KeyError   string                        `json:"key_decode_error"`
	ValueError string                        `json:"value_decode_error"`
}

func consumeDecoded(t *testing.T, addr, registry, topic string) (all []decodedRecord) {
	t.Helper()
	binary := rig.Binary(t)
	ctx, cancel := context.WithTimeout(t.Context(), rig.Limit(2*time.Minute))
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, "consume", topic, "-b", addr, "-o", ":end", "-f", "jsonl",
		"--decode", "--schema-registry", registry)
	var talk bytes.Buffer
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir()}, &talk
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("consume: %v\n%s", err, &talk)
	}
	for line := range bytes.Lines(out) {
		var r decodedRecord
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		all = append(all, r)
	}
	return all
}

// everyDigit parses a JSON key and value and keeps their numbers as strings, so that no precision is lost.
func everyDigit(t *testing.T, key, value string) (both any) {
	t.Helper()
	in := json.NewDecoder(strings.NewReader(fmt.Sprintf(`{"key":%s,"value":%s}`, key, value)))
	in.UseNumber()
	if err := in.Decode(&both); err != nil {
		t.Fatalf("%v: %s %s", err, key, value)
	}
	return both
}
