package archive

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/copying/catalog"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

const probeBytes = 4096

// Check finds the marker, and tries all four operations on an object of its own.
func (a Archive) Check(ctx context.Context, random env.Rand) error {
	if _, err := a.Marker(ctx); err != nil {
		return err
	}
	name, content := fmt.Sprintf("%016x", random.Uint64()), make([]byte, probeBytes)
	random.Read(content)
	path := a.path(permit.ProbesDir + "/" + name)
	if err := a.Store.Put(ctx, path, content); err != nil {
		return err
	}
	err := a.findProbe(ctx, name, content)
	if left := a.Store.Delete(ctx, permit.Probes(a.ID), path); err == nil {
		return left
	}
	return err
}

// WithWitness stores an object for as long as others look for it. A copy of the store has the marker, too, but not that.
func (a Archive) WithWitness(ctx context.Context, random env.Rand, look func(name string)) error {
	name := fmt.Sprintf("%016x", random.Uint64())
	path := a.path(permit.ProbesDir + "/" + name)
	if err := a.Store.Put(ctx, path, []byte(name)); err != nil {
		return err
	}
	look(name)
	return a.Store.Delete(ctx, permit.Probes(a.ID), path)
}

// FindWitness looks for it.
func (a Archive) FindWitness(ctx context.Context, name string) error {
	_, err := a.get(ctx, permit.ProbesDir+"/"+name, 0, 1)
	if objects.CauseOf(err) == objects.Missing {
		return objects.Errorf(objects.NoStore, "it has another store than the broker that was asked, such as a copy or a stale mount")
	}
	return err
}

// FindManifests reads them, and returns the errors of those that are damaged.
func (a Archive) FindManifests(ctx context.Context, all map[kafka.TopicIDPartition]catalog.Object) (
	map[kafka.TopicIDPartition]error, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ids := slices.Collect(maps.Keys(all))
	damages := make([]error, len(ids))
	err := each(len(ids), func(i int) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		_, err := a.listing(ctx, catalog.Dir(ids[i]), all[ids[i]])
		if IsDamage(err) {
			damages[i], err = err, nil
		}
		if err != nil {
			cancel(err)
		}
		return err
	})
	if err != nil {
		return nil, context.Cause(ctx) // the first: the others were cut off
	}
	damaged := map[kafka.TopicIDPartition]error{}
	for i, damage := range damages {
		if damage != nil {
			damaged[ids[i]] = damage
		}
	}
	return damaged, nil
}

func (a Archive) findProbe(ctx context.Context, name string, content []byte) error {
	const from, size = 100, 1000
	got, err := a.get(ctx, permit.ProbesDir+"/"+name, from, size)
	if err != nil {
		return err
	}
	if !bytes.Equal(got, content[from:from+size]) {
		return objects.Errorf(objects.Corrupt, "the store returns other bytes than it was given")
	}
	names, err := a.names(ctx, permit.ProbesDir)
	if err == nil && !slices.Contains(names, name) {
		return objects.Errorf(objects.Failed, "the store does not list an object that it has just taken")
	}
	return err
}
