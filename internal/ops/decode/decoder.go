package decode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/platform/clock"
)

// Options make a Decoder. Only Clock must be set.
type Options struct {
	Clock    clock.Clock
	Registry *registry.Client // nil: of what has a schema id, only JSON is decoded
	// Key and Value outrank schema ids.
	Key, Value Given
}

// Decoder knows the schemas. It is safe for concurrent use.
type Decoder struct {
	options Options
	cache   *cache
	parsing chan struct{} // a token for each schema that is being parsed
	// isOfCluster: nobody has named the registry, so an id that it lacks may be of another one.
	isOfCluster bool
	viewer      string
}

const (
	parsingMax = 2
	lookupMax  = 30 * time.Second // for a schema with all its references
)

// New returns a Decoder that has asked for nothing yet.
func New(o Options) *Decoder {
	return &Decoder{options: o, cache: newCache(o.Clock), parsing: make(chan struct{}, parsingMax)}
}

// OrCluster is d if that has a registry, and otherwise a Decoder that asks the cluster's own. All that are made of d share its
// bounds, but only those with the same viewer share schemas.
func (d *Decoder) OrCluster(own *registry.Client, viewer string) *Decoder {
	if d.options.Registry != nil {
		return d
	}
	with := *d
	with.options.Registry, with.isOfCluster, with.viewer = own, true, viewer
	return &with
}

// lookUp asks the registry, or waits for whoever does. Its error is a *registry.UnavailableError.
func (d *Decoder) lookUp(ctx context.Context, id registry.ID) (verdict, error) {
	ctx, cancel := clock.Within(ctx, d.options.Clock, lookupMax)
	defer cancel()
	key := cacheKey{d.viewer, id}
	for busy := d.cache.claim(key); busy != nil; busy = d.cache.claim(key) {
		select {
		case <-busy:
		case <-ctx.Done():
			return verdict{}, d.late(ctx)
		}
	}
	defer d.cache.release(key)
	if v, ok := d.cache.get(key); ok {
		return v, nil
	}
	v, err := d.fetch(ctx, id)
	if err == nil {
		d.cache.put(key, v)
	}
	return v, err
}

func (d *Decoder) fetch(ctx context.Context, id registry.ID) (verdict, error) {
	fetched, err := d.options.Registry.Fetch(ctx, id)
	if _, down := errors.AsType[*registry.UnavailableError](err); down {
		return verdict{}, err
	}
	if errors.Is(err, registry.ErrAbsent) {
		return verdict{cause: NoRegistry, err: errNoRegistry(id)}, nil
	}
	if errors.Is(err, registry.ErrNotFound) && d.isOfCluster && !id.IsFromContent() {
		return verdict{cause: NoRegistry, err: fmt.Errorf("schema %s is not in the cluster's registry, and no other is set", id)}, nil
	}
	if errors.Is(err, registry.ErrNotFound) {
		return verdict{cause: UnknownID, err: fmt.Errorf("schema %s is %w", id, err)}, nil
	}
	if err != nil {
		return badSchema(id, err), nil
	}
	select {
	case d.parsing <- struct{}{}:
		defer func() { <-d.parsing }()
	case <-ctx.Done():
		return verdict{}, d.late(ctx)
	}
	parsed, err := parse(fetched)
	if err != nil {
		return badSchema(id, err), nil
	}
	return verdict{schema: parsed, bytes: fetched.Bytes}, nil
}

// badSchema keeps only the beginning of the error, which may quote the whole schema.
func badSchema(id registry.ID, err error) verdict {
	return verdict{cause: BadSchema, err: fmt.Errorf("schema %s cannot be used: %.400s", id, err.Error())}
}

func (d *Decoder) late(ctx context.Context) error {
	return &registry.UnavailableError{Registry: d.options.Registry.String(), Trouble: registry.Silent, Err: context.Cause(ctx)}
}
