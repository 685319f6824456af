package schemacopy

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"holdfast/internal/protocol/schema"
)

// The schemas of a source are held in memory, so the reading stops at the version that takes them beyond BytesMax.
func TestReadVersions_StopsAtTheLimitOfBytes(t *testing.T) {
	for readBefore, want := range map[int64]error{0: nil, BytesMax - 1: errTooLarge} {
		w := &walker{ask: func(context.Context, schema.Call) (schema.Answer, error) {
			return schema.Answer{Status: http.StatusOK, Body: []byte(`{"id":1,"schema":"\"int\""}`)}, nil
		}}
		w.bytes.Store(readBefore)
		if err := w.readVersions(t.Context(), &subjectListing{name: "s", versions: map[int32]apiSchema{}}, []int32{1}); !errors.Is(err,
			want) {
			t.Errorf("after %d bytes: got the error %v, want %v", readBefore, err, want)
		}
	}
}
