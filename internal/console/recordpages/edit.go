package recordpages

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/encode"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
)

// editForm is the data of the form for editing a copy of a record.
type editForm struct {
	Target      copyForm
	Fields      []editField
	NewHeaders  string
	MoreHeaders int // MoreHeaders counts the headers that have no field.
}

// editCopy is the dialog that writes a copy of a record with the user's changes.
func (p *pages) editCopy(r *console.Request) (dialog.Dialog, error) {
	e, err := p.entryOf(r, recordClip, p.decoders(r, keyType{}))
	if err == nil && !e.IsData() {
		err = console.NotFound("%s", e.Note())
	}
	f := editForm{Target: copyFormOf(e.EditURL(), e, r.PostForm), Fields: editFieldsOf(e.Entry, r.PostForm),
		NewHeaders: r.PostForm.Get("headers"), MoreHeaders: e.MoreHeaders()}
	posted := []string{"to", "into", "partitioner", "headers"}
	for _, field := range f.Fields {
		posted = append(posted, field.ID, field.ID+"-as")
	}
	return dialog.Dialog{Title: "Edit a copy of a record", Section: "/topics", Back: e.URL(), Name: "edit", Form: f, Posted: posted,
		Propose: func() (dialog.Proposal, error) { return p.proposeEdit(r, e, f) }}, err
}

func (p *pages) proposeEdit(r *console.Request, e row, f editForm) (dialog.Proposal, error) {
	changes, err := p.editsOf(r, e.Entry, f)
	if err != nil {
		return dialog.Proposal{}, err
	}
	proposal, err := p.proposeCopy(r, e, f.Target, changes)
	if err != nil && console.Explain(err).Status == http.StatusForbidden {
		err = failure.Usagef("%v", err) // The page for a denial would discard what the user has typed.
	}
	return proposal, err
}

// edits holds the differences between a record and its copy. The zero value changes nothing.
type edits struct {
	replaced map[string]scan.Field // replaced and removed hold the ids of parts.
	removed  []string
	added    []scan.Header
	// Summary names each difference. Warnings says why consumers may fail on the copy.
	Summary, Warnings []string
}

func fieldOf(b []byte) scan.Field {
	if b == nil {
		return scan.Field{Size: -1}
	}
	return scan.Field{Bytes: b, Size: len(b)}
}

// editsOf checks and encodes what the user has changed in the form.
func (p *pages) editsOf(r *console.Request, e scan.Entry, form editForm) (edits, error) {
	x := edits{replaced: map[string]scan.Field{}}
	for _, f := range form.Fields {
		if !f.isEdited {
			continue
		}
		b, err := p.editedBytes(r, f, storedPart(e, f.ID), form.Target.Topic)
		switch {
		case err != nil:
			return x, err
		case f.Format == asRemoved:
			x.removed, x.Summary = append(x.removed, f.ID), append(x.Summary, "removes the "+f.name())
		case fieldOf(b).Size != f.Size || !bytes.Equal(b, f.Bytes):
			x.replaced[f.ID], x.Summary = fieldOf(b), append(x.Summary, "changes the "+f.name())
		}
	}
	added, err := parseHeaders(form.NewHeaders)
	if err != nil {
		return x, err
	}
	if len(added) > recordClip.Headers {
		return x, failure.Usagef("the form adds at most %d headers; use `holdfast produce` for more", recordClip.Headers)
	}
	for _, h := range added {
		x.added = append(x.added, scan.Header{Name: fieldOf([]byte(h.Key)), Value: fieldOf(h.Value)})
		x.Summary = append(x.Summary, "adds the header "+h.Key)
	}
	return x, nil
}

// storedPart returns a record's key, or else its value, together with the header that holds its schema id.
func storedPart(e scan.Entry, id string) encode.Stored {
	record := decode.Of(kafkaRecord(e))
	if id == keyID {
		return encode.Stored{Data: record.Key, Header: record.KeyID}
	}
	return encode.Stored{Data: record.Value, Header: record.ValueID}
}

// editedBytes returns what to store for an edited field.
func (p *pages) editedBytes(r *console.Request, f editField, original encode.Stored, topic string) ([]byte, error) {
	b, err := f.parse()
	switch {
	case err != nil, f.IsHeader(), f.Format != asSchema && f.Format != asDecoded:
		return b, err
	case f.Format == asSchema && original.Header != nil:
		return nil, failure.Usagef("a header holds the schema id of the %s; choose the original's schema, or write a new record", f.ID)
	case f.Format == asSchema:
		return p.encodePart(r, topic, f.ID, b)
	}
	ctx, end, err := p.beginEncoding(r)
	if err != nil {
		return nil, err
	}
	defer end()
	return encode.WithOwnSchema(ctx, encode.PartOptions{Registry: p.registry(r), Clock: clock.Real{}, Name: f.ID}, original, b)
}

// checkSchemas decodes a new key or value, so that the plan shows what consumers will read. It warns if the copy lacks a
// schema id that the topic's consumers expect.
func (p *pages) checkSchemas(r *console.Request, x *edits, original scan.Entry, topic string) {
	schemas, copied, reader := p.topicSchemas(r, topic), x.applyTo(original), p.decoders(r, keyType{}).Values
	if schemas.Unchecked != "" {
		x.Warnings = append(x.Warnings, "it is not known whether the topic has a schema: "+schemas.Unchecked)
	}
	ctx, cancel := clock.Within(r.Context(), clock.Real{}, formSchemaTimeout)
	defer cancel()
	check := func(id string, expected *encode.Target) {
		stored := storedPart(copied, id)
		schemaID, _ := decode.IDOf(stored.Data, stored.Header) // A malformed header counts as no id.
		switch f, isNew := x.replaced[id]; {
		case stored.Data == nil:
		case schemaID == schemalookup.ID{} && expected != nil && original.HeaderCount > len(original.Headers):
			x.Warnings = append(x.Warnings, fmt.Sprintf("the topic has %s, but neither the %s nor the first %d headers have a schema id",
				expected, id, len(original.Headers)))
		case schemaID == schemalookup.ID{} && expected != nil:
			x.Warnings = append(x.Warnings, fmt.Sprintf("the topic has %s, but the %s is not encoded with a schema", expected, id))
		case schemaID != schemalookup.ID{} && isNew:
			got := reader.Value(ctx, decode.Record{Value: stored.Data, ValueID: stored.Header})
			f.Decoded = &scan.Decoded{Result: got, Text: fieldOf(got.JSON)}
			x.replaced[id] = f
		}
	}
	check(keyID, schemas.Key)
	check(valueID, schemas.Value)
}

// applyTo returns the copy of an entry. Every part without an edit keeps its bytes and its place.
func (x edits) applyTo(e scan.Entry) scan.Entry {
	parts := partsOf(e)
	for i, p := range parts {
		if f, isNew := x.replaced[p.ID]; isNew {
			parts[i].Field = f
		}
	}
	var headers []scan.Header
	for i, p := range parts[2:] {
		if !slices.Contains(x.removed, p.ID) {
			headers = append(headers, scan.Header{Name: e.Headers[i].Name, Value: p.Field})
		}
	}
	e.Key, e.Value, e.Headers = parts[0].Field, parts[1].Field, append(headers, x.added...)
	e.HeaderCount += len(x.added) - len(x.removed)
	return e
}

// digest ties a confirmation to the edits that its plan has shown.
func (x edits) digest() []byte {
	h := sha256.New()
	fmt.Fprintln(h, x.removed, x.added)
	for _, id := range slices.Sorted(maps.Keys(x.replaced)) {
		fmt.Fprintf(h, "%s %d %s", id, x.replaced[id].Size, x.replaced[id].Bytes)
	}
	return h.Sum(nil)
}
