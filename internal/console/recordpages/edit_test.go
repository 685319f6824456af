package recordpages

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/ops/scan"
)

func TestEdit_ChangesOnlyWhatWasEdited(t *testing.T) {
	t.Parallel()
	f := withSamples(t, decodetest.NewRegistry(t).Client(t))
	f.create("fixed", 1)
	written := 0
	edit := func(offset int, form url.Values, plan string, want map[string]string) {
		t.Helper()
		form.Set("to", "fixed")
		shown := f.want(f.b.Post(fmt.Sprintf("%s/0/%d/edit", orders, offset), form), http.StatusOK, plan)
		f.want(f.b.Confirm(shown, "headers", "not:shown"), http.StatusConflict)
		f.want(f.b.Confirm(shown), http.StatusOK, "acknowledged")
		for id, text := range want {
			if got := f.b.Get(fmt.Sprintf("/topics/fixed/records/0/%d/%s", written, id)).Body; got != text {
				t.Errorf("the %s of offset %d is %.100q, want %.100q", id, offset, got, text)
			}
		}
		written++
	}
	const unknownField = "\xf8\x01\x07"
	samples, large := decodetest.Samples(), strings.Repeat("x", 2*editBytesMax)
	f.produce(f.Client, &kgo.Record{Topic: "orders", Value: append(samples[1].Value, unknownField...)},
		&kgo.Record{Topic: "orders", Key: []byte("k"), Value: []byte(large),
			Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "a", Value: []byte("\xff")}, {Key: "b"}}})
	rename := strings.NewReplacer("Ada", "Eva", "Grace", "Greta", "Edsger", "Egbert").Replace
	for offset := range len(samples) + 1 {
		form := f.decoded(fmt.Sprintf("%s/0/%d/edit", orders, offset), "with the original's schema")
		want := rename(f.b.Get(fmt.Sprintf("%s/0/%d/value", orders, offset)).Body)
		text := found(`name="value" [^>]*>\n([^<]*)`, form.Body)[0]
		edit(offset, url.Values{"value": {rename(text)}, "value-as": {asDecoded}}, "changes the value", map[string]string{"value": want})
	}
	f.page(orders+"/0/4/edit", "are copied unchanged")
	edit(4, url.Values{"header-0-as": {asRemoved}, "headers": {"c:3"}}, "removes the header a",
		map[string]string{"key": "k", "value": large, "header-0": "\xff", "header-2": "3"})

	for text, form := range map[string]url.Values{
		"orders, partition 0": {"value-as": {asNull}},
		"changes the key":     {"key": {"new"}, "key-as": {viewText}},
	} {
		f.want(f.b.Post(orders+"/0/0/edit", form), http.StatusOK, text)
	}
	for as, why := range map[string]string{viewHex: "is not hex", asDecoded: "does not fit", asNull: "has new text",
		asSchema: "cannot be encoded", asRemoved: "is not a format"} {
		f.want(f.b.Post(orders+"/0/0/edit", url.Values{"value": {`{"typo":1}`}, "value-as": {as}}), http.StatusUnprocessableEntity,
			why, `{"typo":1}`)
	}
	f.create("avro", 1)
	f.want(f.b.Post(orders+"/0/4/edit", url.Values{"to": {"avro"}}), http.StatusOK, "the value is not encoded with a schema")
}

func FuzzEditField(f *testing.F) {
	for _, seed := range []string{"", "a\nb", "a\r\nb", "a\r\nb\n", "\r", "\x00\xff", "{\"a\":\r\n1}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, stored string) {
		e := scan.Entry{Key: fieldOf([]byte(stored))}
		sent := editFieldsOf(e, nil)[0]
		back := editFieldsOf(e, url.Values{"key": {strings.ReplaceAll(sent.Text, "\n", "\r\n")}, "key-as": {sent.Format}})[0]
		if got, err := back.parse(); back.isEdited || sent.Format != "" && (err != nil || !bytes.Equal(got, e.Key.Bytes)) {
			t.Errorf("%q comes back as %q: %v", stored, got, err)
		}
	})
}
