package httpstore

import (
	"bytes"
	"context"
	"path"
	"slices"
	"strings"

	"holdfast/internal/storage/objects"
)

// pagesMax limits the pages of one listing, in case a server never reports the last page. Amazon returns 1,000
// names per page, and Azure 5,000.
const pagesMax = objects.ListMax / 100

// Location is the place of a store's objects: a prefix in a bucket or container.
type Location struct {
	Root   string // the URL of the bucket or container, such as s3://backups
	Prefix string // Prefix has no leading or trailing slash.
}

// Key returns the full name of an object in the bucket or container.
func (l Location) Key(name string) string { return path.Join(l.Prefix, name) }

// KeyPrefix returns the common beginning of the keys in the directory `dir`.
func (l Location) KeyPrefix(dir string) string { return strings.TrimPrefix(l.Key(dir)+"/", "/") }

// URL returns the address of an object or directory, for messages.
func (l Location) URL(name string) string { return strings.TrimSuffix(l.Root+"/"+l.Key(name), "/") }

// Page is one page of a directory's listing.
type Page struct {
	// Entries have their full key as the Name. The key of a directory ends with a slash.
	Entries []objects.Entry
	Next    string // the token of the next page, or empty on the last page
}

// Reader implements the methods Get and List of objects.Store on two requests of a service. Both functions retry
// on their own.
type Reader struct {
	Location
	// Download reads a range of an object, and fails with the cause Missing if the service has no such key.
	Download func(ctx context.Context, name string, from int64, most int) ([]byte, error)
	// ListPage returns a page of the directory's listing. The token of the first page is empty.
	ListPage func(ctx context.Context, dir, token string) (Page, error)
}

// Get implements objects.Store.
func (r Reader) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	content, err := r.Download(ctx, name, from, most)
	if objects.CauseOf(err) == objects.Missing {
		if err := r.hasArchiveOf(ctx, name); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	return content, nil
}

// hasArchiveOf returns an error if the archive that should contain `name` is not in the store. This distinguishes
// a missing object from a wrong prefix or a recreated bucket.
func (r Reader) hasArchiveOf(ctx context.Context, name string) error {
	top, _, _ := strings.Cut(name, "/")
	marker := path.Join(top, objects.Marker)
	_, err := r.Download(ctx, marker, 0, 1)
	if err == nil {
		return nil
	}
	if cause := objects.CauseOf(err); cause != objects.Missing && cause != objects.Failed && cause != objects.Throttled {
		return err
	}
	hasPoints, unlisted := r.hasObjects(ctx, path.Join(top, objects.PointsDir))
	switch {
	case unlisted != nil || hasPoints:
		return unlisted
	case objects.CauseOf(err) == objects.Missing:
		return objects.Errorf(objects.NoStore, "%s does not have %s", r.URL(""), marker)
	}
	return err
}

// hasObjects reports whether a directory has an object. A page can be empty without being the last, as when it covers
// only delete markers.
func (r Reader) hasObjects(ctx context.Context, dir string) (bool, error) {
	token := ""
	for range pagesMax {
		page, err := r.ListPage(ctx, dir, token)
		has := slices.ContainsFunc(page.Entries, func(e objects.Entry) bool { return !e.IsDir })
		if token = page.Next; err != nil || has || token == "" {
			return has, err
		}
	}
	return false, objects.Errorf(objects.Failed, "list %s: it has more than %d pages", r.URL(dir), pagesMax)
}

// UnlessStored handles the `refusal` to overwrite an immutable object. It returns nil if the object already has
// `content`, as after an upload whose response was lost.
func (r Reader) UnlessStored(ctx context.Context, name string, content []byte, refusal error) error {
	stored, err := r.Download(ctx, name, 0, len(content)+1)
	if objects.CauseOf(err) == objects.Missing || err == nil && !bytes.Equal(stored, content) {
		return refusal
	}
	return err
}

// List implements objects.Store.
func (r Reader) List(ctx context.Context, dir string) ([]objects.Entry, error) {
	found, token := listing{prefix: r.KeyPrefix(dir), seen: map[objects.Entry]bool{}}, ""
	for range pagesMax {
		page, err := r.ListPage(ctx, dir, token)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			found.add(e.Name, e.Size)
		}
		if len(found.entries) > objects.ListMax {
			break
		}
		if token = page.Next; token != "" {
			continue
		}
		if len(found.entries) == 0 && dir != "" {
			return nil, r.hasArchiveOf(ctx, dir)
		}
		return found.entries, nil
	}
	return nil, objects.Errorf(objects.Failed, "list %s: it has more than %d entries or %d pages", r.URL(dir), objects.ListMax, pagesMax)
}

// listing collects the entries of a paged listing without duplicates. Some servers repeat a directory that
// continues on the next page.
type listing struct {
	prefix  string
	entries []objects.Entry
	seen    map[objects.Entry]bool
}

func (l *listing) add(key string, size int64) {
	rest, isInside := strings.CutPrefix(key, l.prefix)
	var e objects.Entry
	e.Name, _, e.IsDir = strings.Cut(rest, "/")
	if isInside && e.Name != "" && !l.seen[e] { // web consoles create a folder as an object with an empty name
		l.seen[e] = true
		if !e.IsDir {
			e.Size = size
		}
		l.entries = append(l.entries, e)
	}
}
