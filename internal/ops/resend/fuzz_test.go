package resend

import (
	"bytes"
	"testing"

	"holdfast/internal/protocol/record"
)

// No entry that parses may make the resend ledger panic. The seeds are stored formats, which must stay readable.
func FuzzEntry(f *testing.F) {
	claim := []byte(`{"version":1,"claim":{"seen":0,"producer_id":7,"producer_epoch":0,"topic_id":"AAAAAAAAAAAAAAAAAAAAAA==","ends":[1],` +
		`"partition":0,"parcels":[{"topic":"jobs","partition":0,"offsets":[0],"fingerprints":"AAAAAAAAAAAAAAAAAAAAAA=="}]}}`)
	outcome := []byte(`{"version":1,"outcome":{"claim":0,"sent":[0]}}`)
	covering := func(values ...[]byte) *claimedBatch {
		g := newLedger(topicOffsets{starts: []int64{0}, ends: []int64{1}})
		for at, value := range values {
			switch e, err := parseEntry(value); {
			case err != nil:
			case e.Claim != nil:
				g.applyClaim(int64(at), e.Claim)
			default:
				g.applyOutcome(e.Outcome)
			}
		}
		return g.covering(&deadLetter{})
	}
	if p := covering(claim, outcome); p == nil || p.state != sent {
		f.Fatalf("%+v", p)
	}
	f.Add(claim, outcome)
	f.Fuzz(func(_ *testing.T, first, second []byte) { covering(first, second) })
}

// Two dead letters with the same origin may have the same fingerprint only if their keys and values are equal.
func FuzzLetter(f *testing.F) {
	f.Add([]byte("ab"), []byte("c"), []byte("a"), []byte("bc"), []byte("0"))
	f.Fuzz(func(t *testing.T, key, value, otherKey, otherValue, partition []byte) {
		headers := []record.KeyValue{{Key: headerPrefix + "partition", Value: partition}}
		one, _ := parseDeadLetter(record.Record{Key: key, Value: value, Headers: headers})
		other, _ := parseDeadLetter(record.Record{Key: otherKey, Value: otherValue, Headers: headers})
		if one.origin.partition < 0 || one.fingerprint == other.fingerprint &&
			(!bytes.Equal(key, otherKey) || !bytes.Equal(value, otherValue)) {
			t.Errorf("%+v, %+v", one, other)
		}
	})
}
