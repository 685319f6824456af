package server_test

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func TestLatency_CountsOnlyUnwantedWaits(t *testing.T) {
	// In version 1, the echo handler holds a request. The test releases one of them every second.
	type asked struct {
		key     kafka.APIKey
		version int16
	}
	for want, requests := range map[string][]asked{
		"[other: 1 in 0s]":                                   {{wire.KeyListOffsets, 0}},
		"[EndTxn: 1 in 2s][OffsetCommit: 1 in 1s]":           {{wire.KeyOffsetCommit, 1}, {wire.KeyEndTxn, 1}},
		"[Produce: 2 in 2s]":                                 {{wire.KeyProduce, 1}, {wire.KeyProduce, 0}},
		"[Fetch: 1 in 0s][Produce: 1 in 1s][other: 1 in 0s]": {{wire.KeyFetch, 1}, {wire.KeyHeartbeat, 0}, {wire.KeyProduce, 1}},
		"": {{wire.KeySASLAuthenticate, 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := start(t, nil)
			defer w.stop()
			c := w.dial(t)
			defer func() { _ = c.Close() }()
			held := 0
			for i, r := range requests {
				frame := request(r.version, int32(i), 0)
				binary.BigEndian.PutUint16(frame[4:], uint16(r.key))
				sendAll(t, c, frame)
				held += int(r.version)
			}
			for i := range held {
				time.Sleep(time.Second)
				w.echo.release(i)
			}
			correlations(t, c, len(requests))
			got, all := "", w.latencies.ByAPI()
			for _, name := range slices.Sorted(maps.Keys(all)) {
				if h := all[name].Coarse(); h.Count > 0 {
					got += fmt.Sprintf("[%s: %d in %vs]", name, h.Count, h.Seconds)
				}
			}
			if got != want {
				t.Errorf("latencies of %v = %s, want %s", requests, got, want)
			}
		})
	}
}
