package encode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/clock"
)

// PartOptions configures a Part.
type PartOptions struct {
	Registry *schemalookup.Client
	Clock    clock.Clock
	Topic    string
	Name     string // Name is "key" or "value".
	// ID and Message are the schema and the Protobuf message that the user has chosen, if any.
	ID      uint32
	Message string
	// Notify receives notes and warnings for the user. Many records can cause the same text.
	Notify func(format string, args ...any)
}

// Part encodes either the keys or the values of a topic. It is not safe for concurrent use.
type Part struct {
	PartOptions
	// Default encodes with the chosen schema, or else with the subject's latest version. It is nil if there is neither.
	Default *Encoder

	reader   *decode.Reader
	numbers  []*decode.Reader             // numbers has a reader for each of Kafka's number serializers.
	versions map[schemalookup.ID]*Encoder // versions has nil for an id that is not in the subject.
	columns  map[string]jsonin.Column
}

const (
	lookupTimeout = 30 * time.Second // lookupTimeout limits the time to find and fetch one schema.
	versionsMax   = 20               // versionsMax limits the versions that a Part caches.
)

// NewPart fetches the default schema of a topic's keys or values.
func NewPart(ctx context.Context, o PartOptions) (_ *Part, err error) {
	p := &Part{PartOptions: o, versions: map[schemalookup.ID]*Encoder{}, columns: map[string]jsonin.Column{},
		reader: decode.New(decode.Options{Clock: o.Clock, Registry: o.Registry}).Stream(decode.Limits{})}
	for _, name := range decode.NumberTypes() {
		number, _ := decode.AsNumber(name) // The name is valid.
		p.numbers = append(p.numbers, decode.New(decode.Options{Clock: o.Clock, Value: number}).Stream(decode.Limits{}))
	}
	ctx, cancel := clock.Within(ctx, o.Clock, lookupTimeout)
	defer cancel()
	var target Target
	if target.ID.Number = o.ID; o.ID == 0 {
		target, err = Latest(ctx, o.Registry, o.Topic, o.Name)
	}
	if errors.Is(err, schemalookup.ErrNotFound) && o.Message == "" {
		return p, nil
	}
	if err != nil {
		return nil, err
	}
	if p.Default, err = New(ctx, o.Registry, target); err != nil {
		return nil, err
	}
	return p, p.Default.CheckMessage(o.Message)
}

func (p *Part) misfit(e *Encoder, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the %s does not fit %s: %w", p.Name, e.Target, err)
}

// ownVersion returns the encoder for the schema with which a record was written. It returns nil if the subject does
// not have that schema, or if the user has chosen one.
func (p *Part) ownVersion(ctx context.Context, id schemalookup.ID) (*Encoder, error) {
	switch known, isKnown := p.versions[id]; {
	case p.ID != 0 || p.Message != "" || id == schemalookup.ID{}:
		return nil, nil
	case id == p.Default.ID:
		return p.Default, nil
	case isKnown:
		return known, nil
	}
	ctx, cancel := clock.Within(ctx, p.Clock, lookupTimeout)
	defer cancel()
	var own *Encoder
	version, err := p.Registry.VersionOf(ctx, p.Default.Subject, id)
	if err == nil {
		own, err = New(ctx, p.Registry, Target{Subject: p.Default.Subject, Version: version})
	}
	switch {
	case errors.Is(err, schemalookup.ErrNotFound):
		p.Notify("subject %s does not have schema %s, so such %ss get the latest version", p.Default.Subject, id, p.Name)
	case err != nil:
		return nil, fmt.Errorf("look up schema %s, with which the %s was written: %w; try again, or choose a schema by its id",
			id, p.Name, err)
	case own.ID != p.Default.ID:
		p.Notify("%ss that were written with %s keep that version", p.Name, own.Target)
	}
	if len(p.versions) == versionsMax {
		clear(p.versions)
	}
	p.versions[id] = own
	return own, nil
}
