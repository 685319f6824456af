package api

import (
	"slices"
	"testing"

	"holdfast/internal/protocol/wire"
)

// TestTable_HasEveryCodec: package wire has code for what is served, and for nothing else.
func TestTable_HasEveryCodec(t *testing.T) {
	rows := served()
	for _, a := range wire.APIs() {
		if !slices.ContainsFunc(rows, func(h handler) bool { return h.key == a.Key }) {
			t.Errorf("%s (key %d) has a codec and is not served: mark it unused in internal/protocol/wire/schema", a.Name, a.Key)
		}
	}
	for _, h := range rows {
		if wire.NewRequest(h.key) == nil || h.max > wire.MaxVersion(h.key) {
			t.Errorf("%s (key %d) is served up to version %d, for which there is no codec", wire.Name(h.key), h.key, h.max)
		}
	}
}
