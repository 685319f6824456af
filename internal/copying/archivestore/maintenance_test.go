package archivestore_test

import (
	"bytes"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/storage/objects"
)

// gateway is a store that answers its calls number `from` to below `to` with a web page and the status 200.
type gateway struct {
	objects.Store
	from, to, calls, listings int
	// If random is set, only the given share of those calls gets the page.
	random *rand.Rand
	share  float64
}

func (g *gateway) sendsPage() bool {
	g.calls++
	return g.from < g.calls && g.calls <= g.to && (g.random == nil || g.random.Float64() < g.share)
}

func (g *gateway) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	if g.sendsPage() {
		return memStore{name: []byte("<html><body>We will be back soon.</body></html>")}.Get(ctx, name, from, most)
	}
	return g.Store.Get(ctx, name, from, most)
}

func (g *gateway) List(ctx context.Context, dir string) ([]objects.Entry, error) {
	g.listings++
	if g.sendsPage() {
		return nil, objects.Errorf(objects.Failed, "it is not a listing")
	}
	return g.Store.List(ctx, dir)
}

// readExtent reads all records of an extent, as a fetch of evicted records does.
func (s *sample) readExtent(x archivestore.Extent) error {
	if x.Level == archivestore.LevelRecords {
		_, err := s.ReadRecords(ctx, s.partition, x)
		return err
	}
	parts, err := s.Expand(ctx, s.partition, x)
	for _, part := range parts {
		err = errors.Join(err, s.readExtent(part))
	}
	return err
}

// Every maintenance that begins and ends at any call of a reader is tried.
func TestMaintenancePageIsNoDamage(t *testing.T) {
	s := newSample(t)
	for name, read := range map[string]func() error{
		"a restore": func() error {
			got, err := s.read(1)
			if err == nil && !bytes.Equal(got, s.batches) {
				t.Errorf("read %d bytes that differ from the %d stored", len(got), len(s.batches))
			}
			return err
		},
		"a tiered read": func() error { return s.readExtent(archivestore.ManifestExtent(s.part.Manifest, 0, s.part.To)) },
		"an audit of points": func() error {
			damaged, err := s.AuditPoints(ctx, []meta.PointID{s.id})
			return errors.Join(damaged[s.id], err)
		},
		"the marker": func() error {
			_, err := s.Marker(ctx)
			return err
		},
	} {
		for from := range 12 {
			for to := from + 1; to < 30; to++ {
				s.Store = &gateway{Store: s.mem, from: from, to: to}
				err := read()
				if cause := objects.CauseOf(err); err != nil && cause != objects.Failed {
					t.Fatalf("%s with a page for the calls %d to %d: got %s (%v), want failed or none", name, from, to, cause, err)
				}
			}
		}
	}
}

func TestIntermittentMaintenancePageIsNoDamage(t *testing.T) {
	s := newSample(t)
	for _, share := range []float64{0.1, 0.3, 0.5, 0.7, 0.9} {
		s.Store = &gateway{Store: s.mem, to: math.MaxInt, random: rand.New(rand.NewPCG(1, 2)), share: share}
		for i := range 1000 {
			if _, err := s.read(1); archivestore.IsDamage(err) {
				t.Fatalf("read %d with a page for %v of the calls: got %v, want no damage", i, share, err)
			}
		}
	}
}

func TestObjectIsCorruptBesideACorruptMarker(t *testing.T) {
	s := newSample(t)
	s.mem[archiveID+"/"+objects.Marker] = []byte("x")
	s.mem[s.path(archive.Name(sampleVersion, 4, archive.KindChunk))][70]++
	store := &gateway{Store: s.mem}
	s.Store = store
	if _, err := s.read(1); objects.CauseOf(err) != objects.Corrupt {
		t.Errorf("got the error %v, want the cause corrupt", err)
	}
	if store.listings > 4 {
		t.Errorf("the store was listed %d times, want at most 4", store.listings)
	}
}

func TestIntermittentMaintenancePageIsNoDamageBesideACorruptMarker(t *testing.T) {
	s := newSample(t)
	s.mem[archiveID+"/"+objects.Marker] = []byte("x")
	for _, share := range []float64{0.1, 0.3, 0.5, 0.7, 0.9} {
		s.Store = &gateway{Store: s.mem, to: math.MaxInt, random: rand.New(rand.NewPCG(1, 2)), share: share}
		for i := range 1000 {
			if _, err := s.read(1); archivestore.IsDamage(err) {
				t.Fatalf("read %d with a page for %v of the calls: got %v, want no damage", i, share, err)
			}
		}
	}
}
