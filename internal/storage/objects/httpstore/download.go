package httpstore

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
)

// These are the idle timeouts of a download. After the first timeout the request is retried, and after the second
// the download fails, because a server that has lost an object's data may never respond.
const (
	getSilenceFirst = 10 * time.Second
	getSilenceLast  = silenceLimit - getSilenceFirst
)

// Part is the response to a request for a range of an object. A header that the response lacks is nil.
type Part struct {
	ContentRange  *string
	ContentLength *int64
	Body          io.ReadCloser
}

// Download holds the state of one Get. Each retry continues where the previous request stopped.
type Download struct {
	clock       clock.Clock
	from, most  int64
	content     []byte
	idleTimeout time.Duration
}

// NewDownload begins the download of up to `most` bytes from the position `from`.
func NewDownload(c clock.Clock, from int64, most int) *Download {
	return &Download{clock: c, from: from, most: int64(most), idleTimeout: getSilenceFirst}
}

// Content returns the bytes that have arrived.
func (d *Download) Content() []byte { return d.content }

// Attempt requests the bytes that are still missing, as one attempt of Retry. `request` returns a nil Part if the
// object ends at or before `from`.
func (d *Download) Attempt(ctx context.Context, request func(ctx context.Context, from, count int64) (*Part, error)) error {
	watched, cancel := context.WithCancel(ctx)
	defer cancel()
	silence, had := d.clock.AfterFunc(d.idleTimeout, cancel), len(d.content)
	defer silence.Stop()
	part, err := request(watched, d.from+int64(had), d.most-int64(had))
	if err == nil && part != nil {
		defer part.Body.Close()
		err = d.read(part, func() { silence.Reset(d.idleTimeout) })
	}
	hasMoved := len(d.content) > had
	if err != nil && watched.Err() != nil {
		if err = silent; d.idleTimeout == getSilenceLast && !hasMoved {
			err = Final(silent.Cause, silent.Text)
		}
		d.idleTimeout = getSilenceLast
	}
	if err != nil && hasMoved {
		return interrupted{err}
	}
	return err
}

// read appends the requested bytes of a response to d.content, and keeps whatever arrived before an error. It also
// handles a server that ignores the Range header and sends the whole object.
func (d *Download) read(out *Part, moved func()) error {
	from, end := d.from+int64(len(d.content)), d.from+d.most
	var first, last, size int64
	switch {
	case out.ContentRange != nil:
		if _, err := fmt.Sscanf(*out.ContentRange, "bytes %d-%d/%d", &first, &last, &size); err != nil ||
			first < 0 || first > from || size > from && last < min(end, size)-1 {
			return BadResponse(fmt.Sprintf("it has %q for %d bytes from %d", *out.ContentRange, end-from, from))
		}
	case out.ContentLength != nil && *out.ContentLength >= 0:
		size = *out.ContentLength
	default:
		return BadResponse("it does not say how long the object is")
	}
	if size <= from {
		return nil
	}
	body := progressBody{out.Body, moved}
	if _, err := io.CopyN(io.Discard, body, from-first); err != nil {
		return connError{err}
	}
	had, wanted := len(d.content), int(min(end, size)-from)
	d.content = slices.Grow(d.content, wanted)
	n, err := io.ReadFull(body, d.content[had:had+wanted])
	if d.content = d.content[:had+n]; err != nil {
		return connError{err}
	}
	return nil
}
