package objectstest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"sync"
	"testing"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

// Archive is the directory in the object store that Begin creates, and that the tests write to.
const Archive = "archive"

// Begin creates the directory Archive by storing its marker object.
func Begin(t *testing.T, s objects.Store) {
	t.Helper()
	Put(t, s, Archive+"/"+objects.Marker, []byte("{}"))
}

// Put stores an object, and fails the test on an error.
func Put(t *testing.T, s objects.Store, name string, content []byte) {
	t.Helper()
	if err := s.Put(t.Context(), name, content); err != nil {
		t.Fatal(err)
	}
}

// Has fails the test unless the object exists with exactly the content `want`.
func Has(t *testing.T, s objects.Store, name string, want []byte) {
	t.Helper()
	if got, err := s.Get(t.Context(), name, 0, len(want)+1); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s: got %d bytes and error %v, want the %d that were stored", name, len(got), err, len(want))
	}
}

// Fails fails the test unless err has the cause `want`.
func Fails(t *testing.T, err error, want objects.Cause) {
	t.Helper()
	if got := objects.CauseOf(err); got != want {
		t.Errorf("got cause %q of error %v, want %q", got, err, want)
	}
}

// Permit returns a permit that allows deleting every object in the directory Archive.
func Permit(t *testing.T) permit.Objects {
	t.Helper()
	confirmed, err := permit.Confirm(1, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	allowed, err := permit.ExpiredIn(Archive, confirmed)
	if err != nil {
		t.Fatal(err)
	}
	return allowed
}

// Conform runs the conformance tests against an empty store. The listing test creates `many` objects, and a tenth
// as many directories.
func Conform(t *testing.T, s objects.Store, many int) {
	wantListing(t, s, "")
	_, err := s.Get(t.Context(), Archive+"/a", 0, 1)
	Fails(t, err, objects.NoStore)
	_, err = s.List(t.Context(), Archive+"/points")
	Fails(t, err, objects.NoStore)

	Begin(t, s)
	wantListing(t, s, "", objects.Entry{Name: Archive, IsDir: true})
	wantListing(t, s, Archive+"/points")
	_, err = s.Get(t.Context(), Archive+"/a", 0, 1)
	Fails(t, err, objects.Missing)

	ranges(t, s)
	deletions(t, s)
	batches(t, s, listing(t, s, many))
	withoutMarker(t, s)
}

// withoutMarker checks that a store recognizes an archive by its restore points when the marker object is missing.
func withoutMarker(t *testing.T, s objects.Store) {
	Put(t, s, Archive+"/"+objects.PointsDir+"/1-a", nil)
	if err := s.Delete(t.Context(), Permit(t), Archive+"/"+objects.Marker); err != nil {
		t.Fatal(err)
	}
	_, err := s.Get(t.Context(), Archive+"/a", 0, 1)
	Fails(t, err, objects.Missing)
	wantListing(t, s, Archive+"/nothing")
	Begin(t, s)
}

func ranges(t *testing.T, s objects.Store) {
	var stored []objects.Entry
	for _, size := range []int{0, 1, 1000, 3<<20 + 1} {
		name, content := fmt.Sprint(Archive, "/ranges/", size), make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(content) // This read cannot fail.
		Put(t, s, name, content)
		Put(t, s, name, content) // Repeat the call, as a client would after a lost response.
		Has(t, s, name, content)
		stored = append(stored, objects.Entry{Name: fmt.Sprint(size), Size: int64(size)})
		wantListing(t, s, Archive+"/ranges", stored...)
		for _, from := range []int{0, size / 2, max(size-1, 0), size, size + 7} {
			for _, most := range []int{1, 300, 1 << 30} {
				want := content[min(from, size):min(from+most, size)]
				if got, err := s.Get(t.Context(), name, int64(from), most); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%d bytes from %d of %d: got %d bytes and error %v, want %d", most, from, size, len(got), err, len(want))
				}
			}
		}
	}
}

func deletions(t *testing.T, s objects.Store) {
	const dir = Archive + "/-Topic_id/0"
	const gone, kept = dir + "/1-a", dir + "/1-ab"
	Put(t, s, gone, []byte("gone"))
	Put(t, s, kept, []byte("kept"))
	Put(t, s, dir+"1/1-a", []byte("of a neighbour whose name begins alike"))
	for _, narrow := range []permit.Objects{{}, permit.Probes(Archive)} {
		if err := s.Delete(t.Context(), narrow, gone); !errors.Is(err, permit.ErrNoObjects) {
			t.Errorf("a deletion without a permit: got error %v", err)
		}
	}
	Has(t, s, gone, []byte("gone"))
	for range 2 {
		if err := s.Delete(t.Context(), Permit(t), gone); err != nil {
			t.Fatal(err)
		}
	}
	_, err := s.Get(t.Context(), gone, 0, 1)
	Fails(t, err, objects.Missing)
	Has(t, s, kept, []byte("kept"))
	wantListing(t, s, dir, objects.Entry{Name: "1-ab", Size: 4})
	if err := s.Delete(t.Context(), Permit(t), kept); err != nil {
		t.Fatal(err)
	}
	wantListing(t, s, dir)
}

// listing tests List on a large directory, and returns the names of the objects that it has stored.
func listing(t *testing.T, s objects.Store, many int) (names []string) {
	const dir = Archive + "/many"
	var want []objects.Entry
	var puts sync.WaitGroup
	places := make(chan struct{}, objects.CallsMax)
	put := func(name string) {
		names = append(names, dir+"/"+name)
		places <- struct{}{}
		puts.Go(func() {
			if err := s.Put(t.Context(), dir+"/"+name, []byte(name)); err != nil {
				t.Error(err)
			}
			<-places
		})
	}
	for i := range many {
		want = append(want, objects.Entry{Name: fmt.Sprint(i, "-object"), Size: int64(len(fmt.Sprint(i, "-object")))})
		put(fmt.Sprint(i, "-object"))
		if i%10 == 0 {
			want = append(want, objects.Entry{Name: fmt.Sprint(i), IsDir: true})
			put(fmt.Sprint(i, "/one"))
			put(fmt.Sprint(i, "/other"))
		}
	}
	puts.Wait()
	wantListing(t, s, dir, want...)
	return names
}

// batches tests DeleteAll by deleting all of `names` except the first. The objects are in several directories below
// Archive/many.
func batches(t *testing.T, s objects.Store, names []string) {
	const dir = Archive + "/many"
	kept, names := names[0], append(names[1:], dir+"/never-stored", dir+"/no-directory/a&b<c")
	if gone, err := s.DeleteAll(t.Context(), Permit(t), nil); gone != 0 || err != nil {
		t.Errorf("of no names %d are gone, with error %v", gone, err)
	}
	if gone, err := s.DeleteAll(t.Context(), Permit(t), []string{kept, "other/a"}); gone != 0 || !errors.Is(err, permit.ErrNoObjects) {
		t.Errorf("with one name beyond the permit %d are gone, with error %v", gone, err)
	}
	for range 2 { // Repeat the call, as a client would after a lost response.
		if gone, err := s.DeleteAll(t.Context(), Permit(t), names); gone != len(names) || err != nil {
			t.Errorf("%d of %d are gone, with error %v", gone, len(names), err)
		}
	}
	Has(t, s, kept, []byte(path.Base(kept)))
	wantListing(t, s, dir+"/0")
	left, err := s.List(t.Context(), dir)
	if left = slices.DeleteFunc(left, func(e objects.Entry) bool { return e.IsDir }); len(left) != 1 || err != nil {
		t.Errorf("%.500s are left, with error %v", fmt.Sprint(left), err)
	}
}

func wantListing(t *testing.T, s objects.Store, dir string, want ...objects.Entry) {
	t.Helper()
	got, err := s.List(t.Context(), dir)
	byName := func(a, b objects.Entry) int { return cmp.Compare(a.Name, b.Name) }
	slices.SortFunc(got, byName)
	slices.SortFunc(want, byName)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("list %q: got %d entries and error %v, want %d\n got %.500s\nwant %.500s", dir, len(got), err, len(want),
			fmt.Sprint(got), fmt.Sprint(want))
	}
}
