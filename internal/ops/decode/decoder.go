package decode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/clock"
)

// Options configures a Decoder. Only Clock is required.
type Options struct {
	Clock    clock.Clock
	Registry *schemalookup.Client // Registry may be nil. Data with a schema id is then decoded only if its payload is JSON.
	// Key and Value, if set, fix the type of all keys or values and take precedence over schema ids.
	Key, Value FixedType
}

// Decoder fetches, parses and caches schemas for its Readers. It is safe for concurrent use.
type Decoder struct {
	options Options
	cache   *cache
	parsing chan struct{} // parsing is a semaphore that limits how many schemas are parsed at once.
	// usesClusterRegistry is true if no registry was configured and the cluster's own is used by default. An id
	// that it lacks may then belong to another registry.
	usesClusterRegistry bool
	viewer              string
}

const (
	parsingMax    = 2
	lookupTimeout = 30 * time.Second // lookupTimeout limits the lookup of one schema with all its references.
)

// New returns a Decoder with an empty schema cache.
func New(o Options) *Decoder {
	return &Decoder{options: o, cache: newCache(o.Clock), parsing: make(chan struct{}, parsingMax)}
}

// OrCluster returns d if d has a registry, and otherwise a Decoder that uses the cluster's registry `own`. All
// Decoders derived from d share its cache and limits, but cached schemas are visible only to the same `viewer`.
func (d *Decoder) OrCluster(own *schemalookup.Client, viewer string) *Decoder {
	if d.options.Registry != nil {
		return d
	}
	with := *d
	with.options.Registry, with.usesClusterRegistry, with.viewer = own, true, viewer
	return &with
}

// lookUp fetches a schema from the registry, or waits for a concurrent lookup of the same id. Any error is a
// *schemalookup.UnavailableError.
func (d *Decoder) lookUp(ctx context.Context, id schemalookup.ID) (lookupResult, error) {
	ctx, cancel := clock.Within(ctx, d.options.Clock, lookupTimeout)
	defer cancel()
	key := cacheKey{d.viewer, id}
	for busy := d.cache.beginLookup(key); busy != nil; busy = d.cache.beginLookup(key) {
		select {
		case <-busy:
		case <-ctx.Done():
			return lookupResult{}, d.timeoutError(ctx)
		}
	}
	defer d.cache.endLookup(key)
	if v, ok := d.cache.get(key); ok {
		return v, nil
	}
	v, err := d.fetch(ctx, id)
	if err == nil {
		d.cache.put(key, v)
	}
	return v, err
}

func (d *Decoder) fetch(ctx context.Context, id schemalookup.ID) (lookupResult, error) {
	fetched, err := d.options.Registry.Fetch(ctx, id)
	if _, down := errors.AsType[*schemalookup.UnavailableError](err); down {
		return lookupResult{}, err
	}
	if errors.Is(err, schemalookup.ErrAbsent) {
		return lookupResult{cause: NoRegistry, err: errNoRegistry(id)}, nil
	}
	if errors.Is(err, schemalookup.ErrNotFound) && d.usesClusterRegistry && !id.IsFromContent() {
		return lookupResult{cause: NoRegistry, err: fmt.Errorf("schema %s is not in the cluster's registry, and no other is set", id)}, nil
	}
	if errors.Is(err, schemalookup.ErrNotFound) {
		return lookupResult{cause: UnknownID, err: fmt.Errorf("schema %s is %w", id, err)}, nil
	}
	if err != nil {
		return badSchema(id, err), nil
	}
	select {
	case d.parsing <- struct{}{}:
		defer func() { <-d.parsing }()
	case <-ctx.Done():
		return lookupResult{}, d.timeoutError(ctx)
	}
	parsed, err := parse(fetched)
	if err != nil {
		return badSchema(id, err), nil
	}
	return lookupResult{schema: parsed, bytes: fetched.Bytes}, nil
}

// badSchema returns the result for an unusable schema. It truncates the error, which may quote the whole schema.
func badSchema(id schemalookup.ID, err error) lookupResult {
	return lookupResult{cause: BadSchema, err: fmt.Errorf("schema %s cannot be used: %.400s", id, err.Error())}
}

func (d *Decoder) timeoutError(ctx context.Context) error {
	return &schemalookup.UnavailableError{Registry: d.options.Registry.String(), Kind: schemalookup.NoResponse, Err: context.Cause(ctx)}
}
