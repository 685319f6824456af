package schemaids

import (
	"context"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/schema"
)

var bothParts = schema.Validation{Key: schema.TopicName, Value: schema.TopicName}.Rules("t")

// registry has every id but `missing`. It reads its state when a call begins, and answers after `delay`.
type registry struct {
	*Validator
	mu      sync.Mutex
	missing string
	delay   time.Duration
	err     error
	calls   int
}

func newRegistry(t testing.TB) *registry {
	r := &registry{missing: "999"}
	r.Validator = New(t.Context(), func(ctx context.Context, _ schema.SubjectRule, id string) (bool, error) {
		r.mu.Lock()
		r.calls++
		fits, delay, err := id != r.missing && r.err == nil, r.delay, r.err
		r.mu.Unlock()
		clock.Wait(ctx, clock.Real{}, delay, nil)
		return fits, err
	}, clock.Real{})
	return r
}

func (r *registry) set(missing string, delay time.Duration, err error) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.missing, r.delay, r.err = missing, delay, err
}

func framed(id int) []byte { return binary.BigEndian.AppendUint32([]byte{0}, uint32(id)) }

func batchOf(t testing.TB, codec record.Codec, records ...record.Record) []byte {
	b := record.NewBuilder(record.Options{Compression: record.Compression{Codec: codec}})
	for _, r := range records {
		b.Append(0, r.Key, r.Value, r.Headers...)
	}
	batch, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

// want validates a batch whose values have the ids, and checks the code and the time taken on the fake clock.
func (r *registry) want(t *testing.T, want kafka.ErrorCode, takes time.Duration, ids ...int) {
	t.Helper()
	var records []record.Record
	for _, id := range ids {
		records = append(records, record.Record{Value: framed(id)})
	}
	began, code := time.Now(), kafka.ErrNone
	if rejection := r.Validate(batchOf(t, record.None, records...), bothParts, began.Add(Wait)); rejection != nil {
		code = rejection.Code
	}
	if code != want || time.Since(began) != takes {
		t.Errorf("%v after %v, want %v after %v", code, time.Since(began), want, takes)
	}
}

func (r *registry) wantCalls(t *testing.T, want int) {
	t.Helper()
	if synctest.Wait(); r.calls != want {
		t.Errorf("%d calls, want %d", r.calls, want)
	}
}

func inHeaders(value []byte, ids ...[]byte) record.Record {
	r := record.Record{Value: value}
	for _, id := range ids {
		r.Headers = append(r.Headers, record.KeyValue{Key: schema.ValueHeader, Value: id})
	}
	return r
}

func TestValidate_ListsTheBadRecordsWithEveryCodec(t *testing.T) {
	synctest.Test(t, listsTheBadRecords) // One bubble, because the pooled decoders of zstd hold channels.
}

func listsTheBadRecords(t *testing.T) {
	defer runtime.GC() // Two collections empty the pool.
	defer runtime.GC()
	good, guid := record.Record{Value: framed(1)}, append([]byte{1}, make([]byte, 16)...)
	for name, c := range map[string]struct {
		record record.Record
		fault  string
	}{
		"a tombstone":            {record.Record{Key: framed(1)}, ""},
		"an empty value":         {record.Record{Value: []byte{}}, "value has no schema id"},
		"an empty message":       {inHeaders([]byte{}, framed(1)), ""},
		"two bad parts":          {record.Record{Key: []byte("k"), Value: []byte("v")}, "subject t-key"},
		"an unknown id":          {record.Record{Value: framed(999)}, "id 999"},
		"the last header wins":   {inHeaders(framed(1), framed(1), framed(999)), "id 999"},
		"a GUID in a header":     {inHeaders(framed(999), guid), ""},
		"a GUID in the prefix":   {record.Record{Value: guid}, "no schema id"},
		"a malformed header":     {inHeaders(framed(1), []byte{0}), "no schema id"},
		"beyond its reservation": {record.Record{Value: append(framed(999), make([]byte, usualBytes/2)...)}, "id 999"},
	} {
		for codec := record.None; codec.Valid(); codec++ {
			batch := batchOf(t, codec, good, c.record, c.record, good)
			got := newRegistry(t).Validate(batch, bothParts, time.Now().Add(Wait))
			isAt := func(e record.RecordError, at int32) bool {
				return e.Index == at && strings.Contains(e.Message, c.fault)
			}
			if (got == nil) != (c.fault == "") ||
				got != nil && (got.Code != kafka.ErrInvalidRecord || !slices.EqualFunc(got.Records, []int32{1, 2}, isAt)) {
				t.Errorf("%s with %v: %#v", name, codec, got)
			}
		}
	}
}

func TestValidate_ASharedLookupRefusesNoNewerSchema(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(t)
		r.set("1", time.Millisecond, nil)
		var batches sync.WaitGroup
		batches.Go(func() { r.want(t, kafka.ErrInvalidRecord, time.Millisecond, 1, 2) })
		r.set("", time.Millisecond, nil)
		for range 10 {
			batches.Go(func() { r.want(t, kafka.ErrNone, 2*time.Millisecond, 1) })
		}
		batches.Wait()
		r.wantCalls(t, 2)
	})
}

func TestValidate_ACachedIDOutlastsTheRegistryButNotAnErasure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(t)
		r.want(t, kafka.ErrNone, 0, 1)
		r.set("", 10*time.Second, errors.New("no leader"))
		for range 3 {
			<-time.After(refreshAfter)
			r.want(t, kafka.ErrNone, 0, 1)
			r.want(t, kafka.ErrNotEnoughReplicas, Wait, 1, 2)
			r.want(t, kafka.ErrNotEnoughReplicas, 0, 2)
		}
		r.set("1", time.Millisecond, nil)
		<-time.After(refreshAfter)
		r.want(t, kafka.ErrNone, 0, 1)
		<-time.After(time.Second)
		r.want(t, kafka.ErrInvalidRecord, time.Millisecond, 1)
	})
}

func TestValidate_BoundsItsLookupsAndItsCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(t)
		var ids []int
		for id := range 2 * unknownMax {
			ids = append(ids, id, 0)
		}
		r.want(t, kafka.ErrNotEnoughReplicas, 0, ids...)
		r.wantCalls(t, unknownMax)
		r.want(t, kafka.ErrNone, 0, ids...)
		r.wantCalls(t, 2*unknownMax)
		for id := range uint32(cachedMax) {
			r.ids.finish(ruledID{id: schema.WireID{Number: id}}, &lookup{fits: true})
		}
		if len(r.ids.refreshAt) != cachedMax {
			t.Errorf("%d ids are cached", len(r.ids.refreshAt))
		}
		r.set("", time.Minute, nil)
		r.waitingBytes.Store(waitingBytesMax)
		r.want(t, kafka.ErrNotEnoughReplicas, crowdedWait, 1000)
		for id := range uint32(lookupsMax) {
			r.ids.join(ruledID{id: schema.WireID{Number: id}})
		}
		r.want(t, kafka.ErrNotEnoughReplicas, 0, 1001)
	})
}

func FuzzValidate(f *testing.F) {
	f.Add(framed(1), []byte(nil))
	f.Add([]byte("x"), framed(999))
	f.Add([]byte{}, []byte("\x010123456789abcdef"))
	f.Fuzz(func(t *testing.T, value, header []byte) {
		synctest.Test(t, func(t *testing.T) {
			frame, found, _ := schema.FrameOf(value, header)
			got := newRegistry(t).Validate(batchOf(t, record.None, inHeaders(value, header)), bothParts, time.Now().Add(Wait))
			if passes := value == nil || found && frame.ID.Number != 999; passes != (got == nil) {
				t.Errorf("the verdict is %v", got)
			}
		})
	})
}

// BenchmarkValidate compares the validation of cached ids with the checks that every batch gets.
func BenchmarkValidate(b *testing.B) {
	value := append(framed(1), strings.Repeat("a field ", 19)...)
	for _, codec := range []record.Codec{record.None, record.LZ4, record.Zstd} {
		r, batch := newRegistry(b), batchOf(b, codec, slices.Repeat([]record.Record{{Value: value}}, 100)...)
		b.Run(codec.String()+"/ids", func(b *testing.B) {
			for b.Loop() {
				if rejection := r.Validate(batch, bothParts[1:], time.Now().Add(Wait)); rejection != nil {
					b.Fatal(rejection)
				}
			}
		})
		b.Run(codec.String()+"/structure", func(b *testing.B) {
			for b.Loop() {
				if _, err := record.ValidateProduce(batch, record.Rules{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
