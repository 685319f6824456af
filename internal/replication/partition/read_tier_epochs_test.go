package partition_test

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
)

// The records of an epochStore are at the offsets [storeStart, storeEnd).
const storeStart, storeEnd = 4, 10

// epochStore has one batch for each character of its history: a digit is a record of that leader epoch, "-" is an empty
// batch, and "g" is a gap. Every other read has to wait for a download.
type epochStore struct {
	fakeEvicted
	history string
	reads   int
}

func (s *epochStore) Read(r partition.EvictedRequest) partition.EvictedResult {
	s.reads++
	if s.reads%2 == 1 {
		done := make(chan struct{})
		close(done)
		return partition.EvictedResult{End: r.From, Downloading: done}
	}
	for at := r.From; at < r.To; at++ {
		var batch []byte
		var err error
		switch kind := s.history[at-storeStart]; kind {
		case '-':
			continue
		case 'g':
			batch, err = record.AppendGap(nil, record.Gap{Base: at, End: at + 1, Epoch: kafka.NoLeaderEpoch, Size: record.GapMin})
		default:
			b := record.NewBuilder(record.Options{BaseOffset: at, LeaderEpoch: kafka.LeaderEpoch(kind - '0')})
			b.Append(1000, nil, nil)
			batch, err = b.Build(nil)
		}
		return partition.EvictedResult{Batches: batch, Base: at, End: at + 1, Err: err}
	}
	return partition.EvictedResult{End: r.To}
}

// end returns the offset of the first record after those of an epoch, or storeStart if the epoch has none.
func (s *epochStore) end(epoch kafka.LeaderEpoch) kafka.Offset {
	last := strings.LastIndexByte(s.history, '0'+byte(epoch))
	if last < 0 {
		return storeStart
	}
	return storeEnd - kafka.Offset(len(strings.TrimLeft(s.history[last+1:], "-g")))
}

// eachHistory visits every history that continues `prefix` with ascending epochs from `epochs`.
func eachHistory(prefix, epochs string, visit func(string)) {
	if len(prefix) == storeEnd-storeStart {
		visit(prefix)
		return
	}
	eachHistory(prefix+"-", epochs, visit)
	eachHistory(prefix+"g", epochs, visit)
	for i := range epochs {
		eachHistory(prefix+epochs[i:i+1], epochs[i:], visit)
	}
}

// recoveredWith returns a leader whose log was cut at storeStart by a forced recovery, and has evicted all below storeEnd.
// Its log knows none of the store's epochs. Each call of `lead` begins a new leader epoch.
func recoveredWith(t *testing.T, store partition.EvictedRecords) (a *node, lead func()) {
	c := trimmable(t, "A", 1)
	a, c.epoch = c.leader, 9
	lead = func() {
		c.epoch++
		term := c.leadership()
		term.Forced, term.KeptTo = 10, storeStart
		a.Lead(term)
	}
	lead()
	for range storeEnd - storeStart + 1 {
		a.produce("v")
	}
	a.flush()
	a.trim(storeEnd)
	a.SetEvicted(partition.Tier{Exists: true, Start: storeStart, Evictable: storeEnd}, store)
	return a, lead
}

// fetchAfter reads as a consumer whose last record has the given epoch, until the result waits for no download.
func (n *node) fetchAfter(epoch kafka.LeaderEpoch, from kafka.Offset) partition.ConsumerResult {
	for {
		r := n.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, CurrentEpoch: kafka.NoLeaderEpoch,
			LastFetchedEpoch: epoch}})
		if r.Downloading == nil {
			return r
		}
	}
}

// A reader is sent back if, and only if, it has passed the stored records of its epoch.
func TestEndOfEpochInStore_AgreesWithEveryStoredHistory(t *testing.T) {
	store := &epochStore{}
	a, lead := recoveredWith(t, store)
	eachHistory("", "357", func(history string) {
		store.history = history
		lead()
		for epoch := kafka.LeaderEpoch(3); epoch <= 5; epoch++ {
			want := partition.EpochEnd{Epoch: epoch, End: store.end(epoch)}
			if r := a.fetchAfter(epoch, want.End+1); r.Diverging == nil || *r.Diverging != want {
				t.Fatalf("%s: a fetch beyond the epoch diverges at %v, want %v", history, r.Diverging, want)
			}
			if r := a.fetchAfter(epoch, want.End); r.Diverging != nil || r.Code != kafka.ErrNone {
				t.Fatalf("%s: a fetch at %v diverges at %v with the code %v, want neither", history, want, r.Diverging, r.Code)
			}
			if got, code := a.EndOfEpochInStore(t.Context(), epoch, kafka.NoLeaderEpoch); got != want || code != kafka.ErrNone {
				t.Fatalf("%s: the epoch ends at %v with the code %v, want %v", history, got, code, want)
			}
		}
	})
}

func TestEndOfEpochInStore_SendsNobodyBackWhileTheStoreFails(t *testing.T) {
	a, _ := recoveredWith(t, &fakeEvicted{result: partition.EvictedResult{Err: errors.New("the store is down")}})
	if _, code := a.EndOfEpochInStore(t.Context(), 3, kafka.NoLeaderEpoch); code != kafka.ErrKafkaStorageError {
		t.Errorf("the look-up gets %v, want %v", code, kafka.ErrKafkaStorageError)
	}
	if r := a.fetchAfter(3, storeEnd); r.Diverging != nil || r.Code != kafka.ErrKafkaStorageError {
		t.Errorf("a fetch diverges at %v with the code %v, want only %v", r.Diverging, r.Code, kafka.ErrKafkaStorageError)
	}
}
