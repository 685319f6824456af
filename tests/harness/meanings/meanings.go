// Package meanings tests that schema ids stay stable. It registers schemas as producers do, remembers the ids that
// the registry returned, and checks any schema registry against these ids.
package meanings

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/schema"
)

// The errors that show a violated guarantee. Unlike other errors, they must not be retried.
var (
	ErrSchemaMissing = errors.New("the registry denies a schema")
	ErrIDChanged     = errors.New("an id has changed its meaning")
)

// IsFinding reports whether err wraps ErrSchemaMissing or ErrIDChanged, and so shows a violated guarantee.
func IsFinding(err error) bool {
	return errors.Is(err, ErrSchemaMissing) || errors.Is(err, ErrIDChanged)
}

// Ledger records the schemas that were registered for one topic, and their ids. It is safe for concurrent use.
type Ledger struct {
	Topic string // Topic must consist of letters only, because it is used in subject names and Avro type names.

	drawn, asked, deleted atomic.Int64

	mu       sync.Mutex
	texts    map[schema.ID]string
	answered []Entry
}

// Entry is a registered schema with the id that the registry returned. An entry with an odd Number also references
// a second schema, its "part".
type Entry struct {
	Number   int64
	ID       schema.ID
	Answered time.Time
}

// Key returns the record key for the entry, which is the entry's number.
func (e Entry) Key() []byte { return strconv.AppendInt(nil, e.Number, 10) }

// Value returns an Avro record value in Confluent's wire format. Each field contains the entry's number.
func (e Entry) Value() []byte {
	value := binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, uint32(e.ID)), e.Number)
	if e.hasPart() {
		value = binary.AppendVarint(binary.AppendVarint(value, 1), e.Number)
	}
	return value
}

func (e Entry) hasPart() bool { return e.Number%2 == 1 }

// version is the JSON body of a schema registry request or response about one subject version.
type version struct {
	Subject    string             `json:"subject,omitzero"`
	ID         schema.ID          `json:"id,omitzero"`
	Number     int32              `json:"version,omitzero"`
	Text       string             `json:"schema"`
	References []schema.Reference `json:"references,omitzero"`
}

func (v version) path() string { return fmt.Sprintf("/subjects/%s/versions/%d", v.Subject, v.Number) }

// versionsPerSubject is the number of entries that are registered under one subject.
const versionsPerSubject = 8

// Register registers a new, unique schema, and records the id that the registry returns.
func (b *Ledger) Register(ctx context.Context, at schemacopy.Registry) (Entry, error) {
	e := Entry{Number: b.drawn.Add(1)}
	root, err := b.registerWithPart(ctx, at, e)
	if err != nil {
		return e, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	e.ID, e.Answered = root.ID, time.Now()
	b.answered = append(b.answered, e)
	return e, nil
}

// RegisterAgain registers an entry's schema again, and returns ErrIDChanged if the id differs. Even a registry that
// has lost the schema must return the same id.
func (b *Ledger) RegisterAgain(ctx context.Context, at schemacopy.Registry, e Entry) error {
	root, err := b.registerWithPart(ctx, at, e)
	if err == nil && root.ID != e.ID {
		return fmt.Errorf("%w: schema %d had id %d, and now gets %d", ErrIDChanged, e.Number, e.ID, root.ID)
	}
	return err
}

func (b *Ledger) registerWithPart(ctx context.Context, at schemacopy.Registry, e Entry) (root version, _ error) {
	const record = `{"type":"record","name":%q,"fields":[%s]}`
	fields := fmt.Sprintf(`{"name":"f%d","type":"long","default":0}`, e.Number)
	if e.hasPart() {
		name := fmt.Sprint(b.Topic, "Part", e.Number)
		part := version{Subject: name, Text: fmt.Sprintf(record, name, fields)}
		if err := b.register(ctx, at, &part); err != nil {
			return root, err
		}
		if err := at.Do(ctx, http.MethodPost, "/subjects/"+name, version{Text: part.Text}, &part); err != nil {
			return root, wrapNotFound(err, "the look-up of "+name)
		}
		root.References = []schema.Reference{{Name: name, Subject: name, Version: part.Number}}
		fields += fmt.Sprintf(`,{"name":"p%d","type":["null",%q],"default":null}`, e.Number, name)
	}
	root.Subject, root.Text = fmt.Sprint(b.Topic, "-", e.Number/versionsPerSubject), fmt.Sprintf(record, b.Topic, fields)
	err := b.register(ctx, at, &root)
	return root, err
}

// register registers v and sets v.ID. It returns ErrIDChanged if the registry has already returned that id for a
// different schema.
func (b *Ledger) register(ctx context.Context, at schemacopy.Registry, v *version) error {
	var got version
	err := at.Do(ctx, http.MethodPost, "/subjects/"+v.Subject+"/versions", version{Text: v.Text, References: v.References}, &got)
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if old, is := b.texts[got.ID]; is && old != v.Text {
		return fmt.Errorf("%w: %d was answered for %s and for %s", ErrIDChanged, got.ID, old, v.Text)
	}
	if b.texts == nil {
		b.texts = map[schema.ID]string{}
	}
	v.ID, b.texts[got.ID] = got.ID, v.Text
	return nil
}

// Delete deletes an entry's subject version, and then the version of the schema that the entry references. Each
// deletion is soft or permanent at random. The entry's record must remain decodable.
func (b *Ledger) Delete(ctx context.Context, at schemacopy.Registry, e Entry, dice *rand.Rand) error {
	var going []version
	if err := at.Do(ctx, http.MethodGet, fmt.Sprintf("/schemas/ids/%d/versions", e.ID), nil, &going); err != nil {
		return wrapNotFound(err, fmt.Sprint("id ", e.ID))
	}
	if e.hasPart() {
		going = append(going, version{Subject: fmt.Sprint(b.Topic, "Part", e.Number), Number: 1})
	}
	for _, v := range going {
		for _, query := range []string{"", "?permanent=true"}[:1+dice.IntN(2)] {
			if err := at.Do(ctx, http.MethodDelete, v.path()+query, nil, new(int)); err != nil {
				return err
			}
		}
		b.deleted.Add(1)
	}
	return nil
}

// Deleted returns the number of subject versions that Delete has deleted.
func (b *Ledger) Deleted() int64 { return b.deleted.Load() }

// Entries returns the registered schemas in the order in which the registry responded.
func (b *Ledger) Entries() []Entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.answered)
}

// Decode decodes a record as a consumer does, and checks the result against the record's key. Each request gets a
// unique URL, because a broker's cache would otherwise hide a lost schema for a minute.
func (b *Ledger) Decode(ctx context.Context, at schemacopy.Registry, key, value []byte) error {
	var failure error
	client := schemalookup.NewWithCall("the site", func(ctx context.Context, call schema.Call) (schema.Answer, error) {
		var body json.RawMessage
		failure = wrapNotFound(at.Do(ctx, call.Method, fmt.Sprint(call.Target, "&call=", b.asked.Add(1)), nil, &body), call.Target)
		return schema.Answer{Status: http.StatusOK, Body: body}, failure
	})
	reader := decode.New(decode.Options{Clock: clock.Real{}, Registry: client}).Page(decode.Limits{})
	got := reader.Value(ctx, decode.Of(&kgo.Record{Value: value}))
	if failure != nil || got.Outcome == decode.Unavailable {
		return cmp.Or(failure, got.Err)
	}
	number, err := strconv.ParseInt(string(key), 10, 64)
	if fields := 1 + int(number%2); err != nil || bytes.Count(got.JSON, fmt.Appendf(nil, `"f%d":%[1]d`, number)) != fields {
		return fmt.Errorf("%w: record %s with id %s is read as %s %s", ErrIDChanged, key, got.ID, got.JSON, got.Reason())
	}
	return nil
}

func wrapNotFound(err error, what string) error {
	if e, is := errors.AsType[*schema.Error](err); is && e.Code.Status() == http.StatusNotFound {
		return fmt.Errorf("%w: %s: %v", ErrSchemaMissing, what, err)
	}
	return err
}

// Step acts like a producer with a new schema: it registers the schema, and passes the entry to `write`. It then
// sometimes deletes the version, and decodes the new record and an older record. Each request goes to a random
// broker.
func (b *Ledger) Step(ctx context.Context, brokers []schemacopy.Registry, dice *rand.Rand, write func(Entry)) error {
	anywhere := func(ctx context.Context, call schema.Call) (schema.Answer, error) {
		return brokers[dice.IntN(len(brokers))](ctx, call)
	}
	e, err := b.Register(ctx, anywhere)
	if err != nil {
		return err
	}
	write(e)
	if dice.IntN(3) == 0 {
		if err := b.Delete(ctx, anywhere, e, dice); err != nil {
			return err
		}
	}
	all := b.Entries()
	old := all[dice.IntN(len(all))]
	return errors.Join(b.Decode(ctx, anywhere, e.Key(), e.Value()), b.Decode(ctx, anywhere, old.Key(), old.Value()))
}

// RestoreIfLost checks whether the registry has lost an entry's schema, and if so registers the schema again. It
// reports whether the schema was lost and has been registered again under its old id.
func (b *Ledger) RestoreIfLost(ctx context.Context, at schemacopy.Registry, e Entry) (wasLost bool, _ error) {
	if err := b.Decode(ctx, at, e.Key(), e.Value()); !errors.Is(err, ErrSchemaMissing) {
		return false, err
	}
	if err := b.RegisterAgain(ctx, at, e); err != nil {
		return false, err
	}
	return true, b.Decode(ctx, at, e.Key(), e.Value())
}
