package encode

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/decode/protobuf"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/recordjson"
)

// Stored is a key or value as a record holds it.
type Stored struct {
	Data   []byte
	Header []byte // Header is the value of the record header with the schema id, or nil.
}

// Input is a key or value to encode. Without Decoded, Data is its JSON.
type Input struct {
	Stored
	// Decoded and Schema are what `consume --decode` has printed, and a user may have edited. Data then holds the
	// original bytes, or is nil.
	Decoded []byte
	Schema  recordjson.Schema
}

// edit is an Input in decoded form, together with what its original bytes contain.
type edit struct {
	Input
	id       schemalookup.ID
	message  string
	document *jsonin.Value
	original *jsonin.Value // original is nil if the bytes are missing, or if the registry cannot decode them.
	was      decode.Result // was is the result of decoding the original bytes.
	// isUntouched is true if the original bytes are decoded to the document.
	isUntouched bool
}

// Encode returns what to store for a key or value. Input in decoded form changes only where it was edited.
func (p *Part) Encode(ctx context.Context, in Input) (Stored, error) {
	if in.Decoded == nil {
		return p.encodeData(ctx, in.Stored)
	}
	e, err := p.compare(ctx, in)
	if err != nil {
		return Stored{}, err
	}
	if p.Default == nil {
		return in.Stored, p.checkUnedited(e)
	}
	own, err := p.ownVersion(ctx, e.id)
	switch {
	case err != nil:
		return Stored{}, err
	case own != nil && e.isUntouched:
		return in.Stored, nil
	}
	out, err := p.encodeEdit(e, own)
	if err == nil && !e.isUntouched && len(in.Data) > 0 {
		// The line does not tell which of the two was edited.
		p.Notify("%s_decoded is written in place of the original bytes", p.Name)
	}
	if err == nil && !e.isUntouched && (len(in.Data) > 0 || in.Schema.LongsAsStrings) {
		p.warnOfRounding(ctx, e, out)
	}
	return out, err
}

// WithOwnSchema encodes the edited JSON of a key or value with the schema of the original, whether or not a subject has that
// schema. The schema id stays where the original has it. Of the options, only Registry, Clock and Name are used.
func WithOwnSchema(ctx context.Context, o PartOptions, original Stored, document []byte) (_ []byte, err error) {
	p := &Part{PartOptions: PartOptions{Name: o.Name, Notify: func(string, ...any) {}},
		reader: decode.New(decode.Options{Clock: o.Clock, Registry: o.Registry}).Stream(decode.Limits{})}
	was, parsed := read(ctx, p.reader, original, false)
	if parsed == nil {
		return nil, fmt.Errorf("the original %s cannot be decoded: %s", o.Name, cmp.Or(was.Reason(), "it has no usable schema"))
	}
	if p.Default, err = New(ctx, o.Registry, Target{Version: schemalookup.Version{ID: was.ID}}); err != nil {
		return nil, fmt.Errorf("the %s cannot be encoded: %w", o.Name, err)
	}
	if was.Format == decode.JSON { // Such a document is only validated, and is stored as it is.
		_, err := p.Default.Encode(document, "")
		return slices.Concat(original.Data[:len(original.Data)-len(original.payload())], document), p.misfit(p.Default, err)
	}
	out, err := p.Encode(ctx, Input{Stored: original, Decoded: document, Schema: recordjson.Schema{Format: was.Format}})
	return out.Data, err
}

// warnOfRounding warns of a new number that the editing tool has probably rounded. It may also be exact, so it is not refused.
func (p *Part) warnOfRounding(ctx context.Context, e *edit, out Stored) {
	numbers := slices.DeleteFunc(numerals(e.document), func(v *jsonin.Value) bool { return !looksRounded(v) })
	if numbers = withoutNumbersOf(numbers, e.original); len(numbers) == 0 {
		return
	}
	// Of the large numbers in Avro and Protobuf, only floats and doubles are decoded without quotes.
	if got, stored := read(ctx, p.reader, out, true); got.Format != decode.JSON {
		numbers = withoutNumbersOf(numbers, stored)
	}
	for _, v := range numbers {
		p.Notify("warning: %s_decoded: %v", p.Name, v.Errorf("the new number was probably rounded, as jq 1.6 and JavaScript do; "+
			"if so, repeat the edit with the number in quotes, and with consume --longs-as-strings"))
	}
}

// encodeData encodes JSON, and keeps data that is already encoded with a version of the subject.
func (p *Part) encodeData(ctx context.Context, in Stored) (Stored, error) {
	if p.Default == nil || in.Data == nil {
		return in, nil
	}
	data, err := p.Default.Encode(in.Data, p.Message)
	if err == nil || json.Valid(in.Data) {
		return Stored{Data: data}, p.misfit(p.Default, err)
	}
	if was, _ := read(ctx, p.reader, in, false); was.Outcome == decode.Decoded {
		if own, err := p.ownVersion(ctx, was.ID); own != nil || err != nil {
			return in, err
		}
	}
	if len(in.Data) == 0 {
		return Stored{}, fmt.Errorf("the %s is empty, which is not JSON (-Z sends an empty value as a tombstone)", p.Name)
	}
	return Stored{}, p.misfit(p.Default, err)
}

// read decodes a key or value. The JSON value is nil if that fails.
func read(ctx context.Context, r *decode.Reader, in Stored, longsAsStrings bool) (decode.Result, *jsonin.Value) {
	r.SetLongsAsStrings(longsAsStrings)
	got := r.Value(ctx, decode.Record{Value: in.Data, ValueID: in.Header})
	v, _ := jsonin.Parse(got.JSON)
	return got, v
}

// compare decodes the original bytes, and refuses differences that the user cannot have meant.
func (p *Part) compare(ctx context.Context, in Input) (_ *edit, err error) {
	e := &edit{Input: in, id: schemalookup.ID{Number: in.Schema.ID, GUID: in.Schema.GUID}, message: p.Message}
	if e.document, err = jsonin.Parse(in.Decoded); err != nil {
		return nil, fmt.Errorf("%s_decoded: %w", p.Name, err)
	}
	if in.Schema.Format == decode.Protobuf {
		e.message = cmp.Or(e.message, in.Schema.Name)
	}
	if in.Schema.Format == "" { // This is how consume prints the output of a number serializer.
		for _, r := range p.numbers {
			if err := e.compareWith(ctx, r); err != nil || e.isUntouched {
				return e, err
			}
		}
	}
	stored, _ := decode.IDOf(in.Data, in.Header) // A malformed header counts as no id.
	if e.id = cmp.Or(e.id, stored); e.id != stored && len(in.Data) > 0 {
		return nil, fmt.Errorf("the %[1]s does not have the schema id in %[1]s_schema, so an edit of either would be ignored; "+
			"edit only %[1]s_decoded, or remove %[1]s and %[1]s_base64", p.Name)
	}
	if stored == (schemalookup.ID{}) {
		return e, nil
	}
	if err := e.compareWith(ctx, p.reader); err != nil {
		return nil, fmt.Errorf("%s_decoded: %w", p.Name, err)
	}
	if e.was.Outcome == decode.Decoded && e.was.Format == decode.Protobuf {
		e.message = cmp.Or(e.message, e.was.Message)
		e.isUntouched = e.isUntouched && e.message == e.was.Message
	}
	if e.isUntouched || p.Default == nil || e.id == p.Default.ID {
		return e, nil
	}
	// The id may come from another registry, in which case the default schema often decodes the bytes.
	other := Stored{Data: slices.Concat(p.Default.prefix(), in.payload())}
	if _, v := read(ctx, p.reader, other, false); v != nil {
		if err := findRounded(v, e.document); err != nil {
			return nil, fmt.Errorf("%s_decoded: %w", p.Name, err)
		}
	}
	return e, nil
}

// compareWith compares the document with the original bytes, if r can decode them.
func (e *edit) compareWith(ctx context.Context, r *decode.Reader) error {
	was, original := read(ctx, r, e.Stored, false)
	if was.Outcome == decode.Unavailable {
		return fmt.Errorf("it cannot be compared with the original bytes: %w", was.Err)
	}
	if original == nil || was.Format == decode.Number && e.document.Kind != jsonin.Number && e.document.Kind != jsonin.String {
		return nil
	}
	e.was, e.original, e.isUntouched = was, original, isEqual(original, e.document)
	if !e.isUntouched && e.mayHaveLongsAsStrings() {
		_, quoted := read(ctx, r, e.Stored, true)
		e.isUntouched = quoted != nil && isEqual(quoted, e.document)
	}
	if e.isUntouched {
		return nil
	}
	return findRounded(original, e.document)
}

func (e *edit) mayHaveLongsAsStrings() bool { return e.Schema.LongsAsStrings || e.Schema.Format == "" }

// checkUnedited checks a key or value whose original bytes are sent because there is no schema to encode it with.
func (p *Part) checkUnedited(e *edit) error {
	switch {
	case e.isUntouched:
	case e.original != nil || e.Data == nil:
		return fmt.Errorf("%[1]s_decoded was edited, but the registry has no subject %[2]s-%[1]s to encode it with; "+
			"choose a schema by its id, or remove %[1]s_decoded to send the original bytes", p.Name, p.Topic)
	default:
		p.Notify("warning: edits of %[1]s_decoded are ignored, because the registry has no subject %[2]s-%[1]s", p.Name, p.Topic)
	}
	return nil
}

// encodeEdit encodes a document with its own version, if that is not nil and fits, and else with the default schema.
func (p *Part) encodeEdit(e *edit, own *Encoder) (Stored, error) {
	document, err := e.text()
	if err != nil {
		return Stored{}, fmt.Errorf("%s_decoded: %w", p.Name, err)
	}
	first := cmp.Or(own, p.Default)
	data, err := first.Encode(document, e.message)
	switch {
	case err == nil && own != nil && e.original != nil:
		return e.likeOriginal(own, data)
	case err == nil || first.ID == p.Default.ID:
		return Stored{Data: data}, p.misfit(first, err)
	}
	misfit := p.misfit(own, err)
	if data, err = p.Default.Encode(document, e.message); err != nil {
		return Stored{}, fmt.Errorf("%w; nor does it fit %s: %w", misfit, p.Default.Target, err)
	}
	p.Notify("an edited %s no longer fits %s, and gets the latest version", p.Name, own.Target)
	return Stored{Data: data}, nil
}

// text returns the JSON to encode. The original of a JSON Schema record is read without the registry.
func (e *edit) text() ([]byte, error) {
	if cmp.Or(e.Schema.Format, e.was.Format) != decode.JSON {
		return e.Decoded, nil
	}
	if original, err := jsonin.Parse(e.payload()); err == nil {
		return mergeJSON(original, e.document, e.mayHaveLongsAsStrings()), findRounded(original, e.document)
	}
	for _, v := range numerals(e.document) {
		if e.Schema.LongsAsStrings && v.Kind == jsonin.String && jsonout.ExceedsDouble(v.Text) {
			return nil, v.Errorf("only the original bytes tell whether %s was a number; keep them in the line", v)
		}
	}
	return e.Decoded, nil
}

// likeOriginal gives newly encoded data the details of the original that JSON does not show, including the place of
// the schema id.
func (e *edit) likeOriginal(own *Encoder, data []byte) (_ Stored, err error) {
	body := data[prefixSize:]
	if own.protobuf != nil {
		if e.message != e.was.Message {
			return Stored{Data: data}, nil
		}
		if _, body, err = protobuf.CutIndexes(body); err != nil {
			return Stored{}, err
		}
		head := data[:len(data)-len(body)]
		// An original that cannot be encoded, as without a required field, has nothing to compare the edit with.
		if base, err := own.Encode(e.was.JSON, e.message); err == nil {
			if body, err = own.protobuf.Merge(e.message, e.protobufBody(head[prefixSize:]), base[len(head):], body); err != nil {
				return Stored{}, fmt.Errorf("the edit cannot be merged into the original bytes: %w; remove them from the line", err)
			}
		}
		data = slices.Concat(head, body)
	}
	if e.Header != nil {
		return Stored{Data: data[len(data)-len(body):], Header: e.Header}, nil
	}
	return Stored{Data: data}, nil
}

// protobufBody returns the original message without its indexes, which some serializers omit or spell differently.
func (e *edit) protobufBody(indexes []byte) []byte {
	payload := e.payload()
	want, _, _ := protobuf.CutIndexes(indexes) // The encoder wrote these.
	if got, body, err := protobuf.CutIndexes(payload); err == nil && slices.Equal(got, want) {
		return body
	}
	if got, body, err := protobuf.CutUnsignedIndexes(payload); err == nil && slices.Equal(got, want) {
		return body
	}
	return payload
}

// payload returns what follows the schema id, wherever that is stored.
func (s Stored) payload() []byte { return decode.PayloadOf(s.Data, s.Header) }
