package decode_test

import (
	"testing"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/platform/clock"
)

func decoderOf(t testing.TB, fake *decodetest.Registry) *decode.Decoder {
	return decode.New(decode.Options{Clock: clock.Real{}, Registry: fake.Client(t)})
}

func TestReader_ThreeFormatsWithTheIDInFrontOrInAHeader(t *testing.T) {
	fake := decodetest.NewRegistry(t)
	page := decoderOf(t, fake).Page(decode.Limits{})
	for _, s := range decodetest.Samples() {
		front, indexes := 5, []int(nil)
		if s.Format == "Protobuf" {
			front, indexes = 6, []int{0}
		}
		guid := fake.GUIDHeader(t, s.Subject, indexes...)
		for where, got := range map[string]decode.Result{
			"in front":           page.Value(t.Context(), decode.Record{Value: s.Value}),
			"number in a header": page.Value(t.Context(), decode.Record{Value: s.Value[front:], ValueID: s.Value[:front]}),
			"GUID in a header":   page.Value(t.Context(), decode.Record{Value: s.Value[front:], ValueID: guid}),
			"GUID of a key":      page.Key(t.Context(), decode.Record{Key: s.Value[front:], KeyID: guid}),
		} {
			if got.Outcome != decode.Decoded || string(got.JSON) != s.JSON || string(got.Format) != s.Format || got.Message != s.Message {
				t.Errorf("%s, %s: %s %s %s %v", s.Format, where, got.Format, got.Message, got.JSON, got.Err)
			}
		}
	}
}
