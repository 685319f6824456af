// Package meanings registers schemas as producers do, remembers the ids that were answered, and judges any registry by them.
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
	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/schema"
)

// The errors that asking again does not excuse.
var (
	ErrDenied  = errors.New("the registry denies a schema")
	ErrMeaning = errors.New("an id has changed its meaning")
)

// IsFinding reports whether an error is one of them.
func IsFinding(err error) bool { return errors.Is(err, ErrDenied) || errors.Is(err, ErrMeaning) }

// Book has the schemas of one topic. It is safe for concurrent use.
type Book struct {
	Topic string // letters only: it is in the names of subjects and types

	drawn, asked, deleted atomic.Int64

	mu       sync.Mutex
	texts    map[schema.ID]string
	answered []Entry
}

// Entry is a schema whose id was answered. One with an odd number refers to a part of its own.
type Entry struct {
	Number   int64
	ID       schema.ID
	Answered time.Time
}

// Key names the entry in its record.
func (e Entry) Key() []byte { return strconv.AppendInt(nil, e.Number, 10) }

// Value is in Confluent's framing, and has the number in each field.
func (e Entry) Value() []byte {
	value := binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, uint32(e.ID)), e.Number)
	if e.hasPart() {
		value = binary.AppendVarint(binary.AppendVarint(value, 1), e.Number)
	}
	return value
}

func (e Entry) hasPart() bool { return e.Number%2 == 1 }

// version is a request or an answer of the API.
type version struct {
	Subject    string             `json:"subject,omitzero"`
	ID         schema.ID          `json:"id,omitzero"`
	Number     int32              `json:"version,omitzero"`
	Text       string             `json:"schema"`
	References []schema.Reference `json:"references,omitzero"`
}

func (v version) path() string { return fmt.Sprintf("/subjects/%s/versions/%d", v.Subject, v.Number) }

// versionsEach is how many entries share a subject.
const versionsEach = 8

// Register adds a new schema.
func (b *Book) Register(ctx context.Context, at schemacopy.Registry) (Entry, error) {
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

// RegisterAgain demands the same id, also of a registry that has lost the schema.
func (b *Book) RegisterAgain(ctx context.Context, at schemacopy.Registry, e Entry) error {
	root, err := b.registerWithPart(ctx, at, e)
	if err == nil && root.ID != e.ID {
		return fmt.Errorf("%w: schema %d had id %d, and now gets %d", ErrMeaning, e.Number, e.ID, root.ID)
	}
	return err
}

func (b *Book) registerWithPart(ctx context.Context, at schemacopy.Registry, e Entry) (root version, _ error) {
	const record = `{"type":"record","name":%q,"fields":[%s]}`
	fields := fmt.Sprintf(`{"name":"f%d","type":"long","default":0}`, e.Number)
	if e.hasPart() {
		name := fmt.Sprint(b.Topic, "Part", e.Number)
		part := version{Subject: name, Text: fmt.Sprintf(record, name, fields)}
		if err := b.register(ctx, at, &part); err != nil {
			return root, err
		}
		if err := at.Do(ctx, http.MethodPost, "/subjects/"+name, version{Text: part.Text}, &part); err != nil {
			return root, orDenied(err, "the look-up of "+name)
		}
		root.References = []schema.Reference{{Name: name, Subject: name, Version: part.Number}}
		fields += fmt.Sprintf(`,{"name":"p%d","type":["null",%q],"default":null}`, e.Number, name)
	}
	root.Subject, root.Text = fmt.Sprint(b.Topic, "-", e.Number/versionsEach), fmt.Sprintf(record, b.Topic, fields)
	err := b.register(ctx, at, &root)
	return root, err
}

// register sets the id.
func (b *Book) register(ctx context.Context, at schemacopy.Registry, v *version) error {
	var got version
	err := at.Do(ctx, http.MethodPost, "/subjects/"+v.Subject+"/versions", version{Text: v.Text, References: v.References}, &got)
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if old, is := b.texts[got.ID]; is && old != v.Text {
		return fmt.Errorf("%w: %d was answered for %s and for %s", ErrMeaning, got.ID, old, v.Text)
	}
	if b.texts == nil {
		b.texts = map[schema.ID]string{}
	}
	v.ID, b.texts[got.ID] = got.ID, v.Text
	return nil
}

// Delete deletes the version of an entry and then that of its part, softly or for good. Its record has to decode all the same.
func (b *Book) Delete(ctx context.Context, at schemacopy.Registry, e Entry, dice *rand.Rand) error {
	var going []version
	if err := at.Do(ctx, http.MethodGet, fmt.Sprintf("/schemas/ids/%d/versions", e.ID), nil, &going); err != nil {
		return orDenied(err, fmt.Sprint("id ", e.ID))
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

// Deleted counts the versions.
func (b *Book) Deleted() int64 { return b.deleted.Load() }

// Entries are in the order of their answers.
func (b *Book) Entries() []Entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.answered)
}

// Decode reads a record as a consumer does. Each call has another target, since a broker's cache would hide a loss for a minute.
func (b *Book) Decode(ctx context.Context, at schemacopy.Registry, key, value []byte) error {
	var failure error
	client := registry.Over("the site", func(ctx context.Context, call schema.Call) (schema.Answer, error) {
		var body json.RawMessage
		failure = orDenied(at.Do(ctx, call.Method, fmt.Sprint(call.Target, "&call=", b.asked.Add(1)), nil, &body), call.Target)
		return schema.Answer{Status: http.StatusOK, Body: body}, failure
	})
	reader := decode.New(decode.Options{Clock: clock.Real{}, Registry: client}).Page(decode.Limits{})
	got := reader.Value(ctx, decode.Of(&kgo.Record{Value: value}))
	if failure != nil || got.Outcome == decode.Unavailable {
		return cmp.Or(failure, got.Err)
	}
	number, err := strconv.ParseInt(string(key), 10, 64)
	if fields := 1 + int(number%2); err != nil || bytes.Count(got.JSON, fmt.Appendf(nil, `"f%d":%[1]d`, number)) != fields {
		return fmt.Errorf("%w: record %s with id %s is read as %s %s", ErrMeaning, key, got.ID, got.JSON, got.Reason())
	}
	return nil
}

func orDenied(err error, what string) error {
	if e, is := errors.AsType[*schema.Error](err); is && e.Code.Status() == http.StatusNotFound {
		return fmt.Errorf("%w: %s: %v", ErrDenied, what, err)
	}
	return err
}

// Step is the work of a producer with a new schema, whose record goes to write. Each call goes to a drawn broker.
func (b *Book) Step(ctx context.Context, brokers []schemacopy.Registry, dice *rand.Rand, write func(Entry)) error {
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

// Revive is for an entry that a registry may have lost. It reports whether registering it again has brought it back.
func (b *Book) Revive(ctx context.Context, at schemacopy.Registry, e Entry) (wasLost bool, _ error) {
	if err := b.Decode(ctx, at, e.Key(), e.Value()); !errors.Is(err, ErrDenied) {
		return false, err
	}
	if err := b.RegisterAgain(ctx, at, e); err != nil {
		return false, err
	}
	return true, b.Decode(ctx, at, e.Key(), e.Value())
}
