package recordpages

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/ops/decode/schemalookup"
)

const orders = "/topics/orders/records"

// withSamples starts a cluster with one record of each schema format in topic orders. The keys are 0, 1 and 2 as
// big-endian longs.
func withSamples(t *testing.T, schemas *schemalookup.Client) fixture {
	pace := Timing{First: time.Hour, Stream: time.Hour, PollInterval: 10 * time.Millisecond, TailMax: time.Hour}
	c := consoletest.Start(t, consoletest.Options{}, newPageSet(pace, schemas))
	f := fixture{c, t, c.Browser()}
	f.create("orders", 1)
	for i, s := range decodetest.Samples() {
		f.produce(f.Client, &kgo.Record{Topic: "orders", Key: binary.BigEndian.AppendUint64(nil, uint64(i)), Value: s.Value})
	}
	return f
}

// decoded is like page, but retries until the schema has been fetched. On a busy machine the registry may be too
// slow for the first request.
func (f fixture) decoded(path string, texts ...string) consoletest.Response {
	f.t.Helper()
	return f.want(f.b.Await(path, texts[0]), http.StatusOK, texts...)
}

func TestDecoded_InListsPagesAndTails(t *testing.T) {
	t.Parallel()
	fake := decodetest.NewRegistry(t)
	f := withSamples(t, fake.Client(t))
	for i, s := range decodetest.Samples() {
		origin := fmt.Sprintf("%s · schema %d", s.Format, s.ID)
		f.decoded(orders, s.JSON, origin, "Show the bytes")
		one := fmt.Sprintf("%s/0/%d", orders, i)
		f.page(one, origin, `"customer" : {`, "--decode --schema-registry "+fake.Client(t).String())
		f.page(one+"?view=hex", fmt.Sprintf("00000000 00 00 00 00 %02x", s.ID), "!"+origin)
		if got := f.b.Get(one + "/value").Body; got != string(s.Value) {
			t.Errorf("the download is %q", got)
		}
	}
	f.page(orders+"?value=9007199254740995", "Grace", "!Ada", "1 record. That is all", "!incomplete")
	f.page(orders+"?value=%22name%22:+%22Ada%22", "1 record. That is all")
	f.page(orders+"?value=nobody", "No record matches")

	const markup = `<img src=x onerror=alert(1)> href="/`
	fake.Fake.SeedSchema("odd", 1, decodetest.FreeID, sr.Schema{Schema: `{"type":"map","values":"string"}`})
	text := string(binary.AppendVarint(nil, int64(len(markup)))) + markup
	f.produce(f.Client, &kgo.Record{Topic: "orders", Value: []byte("\x02" + text + text + "\x00"),
		Headers: []kgo.RecordHeader{{Key: decode.ValueHeader, Value: fake.GUIDHeader(t, "odd")}}})
	for _, path := range []string{orders, orders + "/0/3"} {
		if got := f.decoded(path, `"<img src=x onerror=alert(1)> href=\"/"`); strings.Contains(got.Body, "<img src=x") {
			t.Errorf("%s has the markup of a record", path)
		}
	}

	tail := f.page(orders + "?live=1&value=Ada&keys=long")
	f.produce(f.Client, &kgo.Record{Topic: "orders", Value: decodetest.Samples()[0].Value})
	f.listen(tail, func(e event) bool { return !strings.Contains(e.HTML, "1234567890123456789.05") })
}

func TestDecoded_WhatDoesNotDecodeIsBytesWithTheReason(t *testing.T) {
	t.Parallel()
	fake := decodetest.NewRegistry(t)
	f := withSamples(t, fake.Client(t))
	fake.Fail(http.StatusUnauthorized)
	f.decoded(orders, "refuses the login", "Values with a schema id are shown as bytes", "not decoded 0x0000000002")
	f.page(orders+"?value=nobody", "This search is incomplete", "No match in what could be read", "!No record matches")
	fake.Fail(0)
	for _, s := range decodetest.Samples() {
		f.decoded(orders, s.JSON, "!Schema 0")
	}

	avro := decodetest.Samples()[0]
	list := []*kgo.Record{{Value: decodetest.Framed(999, "lost")}, {Value: avro.Value[:len(avro.Value)-1]}}
	for range 2 * pageRecords {
		list = append(list, &kgo.Record{Value: avro.Value})
	}
	for _, r := range list {
		r.Topic = "orders"
	}
	f.produce(f.Client, list...)
	f.decoded(orders+"/0/3", "Schema 999 is not in the registry", "00 00 00 03 e7 6c 6f 73 74")
	f.decoded(orders+"/0/4", "Not Avro of schema 2")

	// The last page must repeat the warning, although it has no undecodable record itself.
	got := f.page(orders+"?order=oldest&value=customer", "incomplete", "offset 3 of partition 0")
	for len(found(nextPattern, got.Body)) > 0 {
		got = f.page(found(nextPattern, got.Body)[0], "incomplete", "offset 3 of partition 0")
	}
	f.want(got, http.StatusOK, "more records in what could be read", "!That is all")
}

func TestDecoded_WithoutARegistry(t *testing.T) {
	t.Parallel()
	f := withSamples(t, nil)
	f.page(orders, decodetest.Samples()[2].JSON, "JSON · schema 5", "start this broker with the setting schema.registry.url",
		"as a long: 2 Show all keys as numbers")
	f.page(orders+"/0/0", "Schema 2 is not in the cluster", "schema.registry.url")
	f.page(orders+"?value=Edsger", "1 record in what could be read", "incomplete")
	f.page(orders+"?key=2", "incomplete", "If the keys are numbers")

	got := f.page(orders+"?key=2&keys=long", "Edsger", "1 record. That is all", "!incomplete")
	if keys := found(keyPattern, got.Body); len(keys) != 1 || keys[0] != "2" {
		t.Errorf("the keys are %q", keys)
	}
	one := f.page(found(`href="([^"]*)">Open this`, got.Body)[0], "Key number", "--key-type long")
	f.page(found(`href="([^"]*)">All records with`, one.Body)[0], "Edsger", "1 record. That is all")
	f.page(orders+"?keys=int", "it has 8 bytes")
	f.want(f.b.Get(orders+"?keys=%3Cb%3E"), http.StatusUnprocessableEntity, "expected one of")
	f.want(f.b.Get(orders+"/0/0?keys=x"), http.StatusBadRequest, "expected one of")
}
