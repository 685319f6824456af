package schemaids

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/schema"
)

const (
	// decompressedBytesMax bounds the decompressed records of all batches that are being walked. A batch reserves
	// usualBytes, or usualRatio times its size if that is more. One that outgrows its reservation is walked alone.
	decompressedBytesMax = 64 << 20
	usualBytes           = 2 << 20
	usualRatio           = 16
	// listedMax is how many refused records a response lists.
	listedMax = 64
)

// walk is one pass over the records of a batch.
type walk struct {
	ids     *cache
	rules   []schema.SubjectRule
	refused ruledID // refused is the id that the registry has refused, if any.

	index    int32
	previous [2]struct { // previous holds the last id of each rule, because most batches have only one.
		id    schema.WireID
		isSet bool
	}
	unknown []ruledID // unknown holds the ids that are not cached, up to one more than unknownMax.
	faulty  int
	faults  []record.RecordError
}

// walk runs w over the batch, and rejects the batch if a record has no id or has w.refused.
func (v *Validator) walk(batch []byte, w *walk) *record.Rejection {
	if err := v.iterate(batch, w); err != nil {
		return tryAgain("the schema ids could not be read: %v", err)
	}
	if w.faulty == 0 {
		return nil
	}
	return &record.Rejection{Code: kafka.ErrInvalidRecord, Records: w.faults,
		Message: fmt.Sprintf("%d of the records were refused; the first: %s", w.faulty, w.faults[0].Message)}
}

func (v *Validator) iterate(batch []byte, w *walk) error {
	if h, err := record.ParseHeader(batch); err != nil || h.Attributes.Compression() == record.None {
		return record.Iterate(batch, 0, w.visit)
	}
	within := func(limit int) error {
		reserved := int64(min(limit, decompressedBytesMax))
		if err := v.decompressed.Acquire(v.ids.life, reserved); err != nil {
			return err
		}
		defer v.decompressed.Release(reserved)
		return record.Iterate(batch, limit, w.visit)
	}
	if err := within(max(usualBytes, usualRatio*len(batch))); err == nil || w.index > 0 {
		return err
	}
	return within(record.LengthMax - record.HeaderSize)
}

func (w *walk) visit(r record.Record) error {
	var headers schema.IDHeaders
	for _, h := range r.Headers {
		headers.Add(h.Key, h.Value)
	}
	for i := range w.rules {
		data, header := r.Value, headers.Value
		if w.rules[i].Part == schema.Key {
			data, header = r.Key, headers.Key
		}
		if data != nil && !w.check(i, data, header) {
			break // A record is listed only once.
		}
	}
	w.index++
	return nil
}

// check applies the rule with the index i to a key or value. It returns false if it has noted a fault.
func (w *walk) check(i int, data, header []byte) bool {
	rule, previous := &w.rules[i], &w.previous[i]
	f, found, _ := schema.FrameOf(data, header) // A malformed header holds no id.
	if found && previous.isSet && previous.id == f.ID {
		return true
	}
	id := ruledID{*rule, f.ID}
	if !found || id == w.refused {
		if w.faulty++; len(w.faults) < listedMax {
			w.faults = append(w.faults, record.RecordError{Index: w.index, Message: faultText(id, found)})
		}
		return false
	}
	previous.id, previous.isSet = f.ID, true
	if len(w.unknown) <= unknownMax && !w.ids.hasPassed(id) && !slices.Contains(w.unknown, id) {
		w.unknown = append(w.unknown, id)
	}
	return true
}

// faultText is the same for an unknown id and for the id of another subject, because the producer may not know that subject.
func faultText(x ruledID, hasID bool) string {
	if hasID {
		return fmt.Sprintf("The %s has the schema id %s, which this cluster's registry does not have under %s.", x.rule.Part, x.id, x.rule)
	}
	return fmt.Sprintf("The %s has no schema id. Write it with a schema registry serializer, under %s.", x.rule.Part, x.rule)
}
