package archive

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"holdfast/internal/platform/env"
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
