package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"holdfast/internal/storage/objects"
)

// These are the idle timeouts of a download. After the first timeout the request is retried, and after the second
// the download fails, because a server that has lost an object's data may never respond.
const (
	getSilenceFirst = 10 * time.Second
	getSilenceLast  = silenceLimit - getSilenceFirst
)

// download holds the state of one Get. Each retry continues where the previous request stopped.
type download struct {
	from, most  int64
	content     []byte
	idleTimeout time.Duration
}

func (s *store) get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	d := download{from: from, most: int64(most), idleTimeout: getSilenceFirst}
	err := s.try(ctx, "get", name, func(as signingKeys) error {
		had := len(d.content)
		err := s.request(ctx, as, name, &d)
		if err != nil && len(d.content) > had {
			return interrupted{err}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return d.content, nil
}

func (s *store) request(ctx context.Context, as signingKeys, name string, d *download) error {
	watched, cancel := context.WithCancel(ctx)
	defer cancel()
	silence, had := s.env.Clock.AfterFunc(d.idleTimeout, cancel), len(d.content)
	defer silence.Stop()
	out, err := s.client.GetObject(watched, &s3.GetObjectInput{Bucket: &s.settings.Bucket, Key: new(s.key(name)),
		Range: new(fmt.Sprintf("bytes=%d-%d", d.from+int64(had), d.from+d.most-1))}, as.apply)
	if r, is := errors.AsType[*errorResponse](err); is && r.status == http.StatusRequestedRangeNotSatisfiable {
		return nil
	}
	if err == nil {
		defer out.Body.Close()
		err = d.read(out, func() { silence.Reset(d.idleTimeout) })
	}
	if err == nil || watched.Err() == nil {
		return err
	}
	v := diagnosis{objects.Hangs, long, fmt.Sprintf("the store has been silent for %v; check it and the network", silenceLimit)}
	if d.idleTimeout == getSilenceLast && len(d.content) == had {
		v.retry = never
	}
	d.idleTimeout = getSilenceLast
	return v
}

// read appends the requested bytes of a response to d.content, and keeps whatever arrived before an error. It also
// handles a server that ignores the Range header and sends the whole object.
func (d *download) read(out *s3.GetObjectOutput, moved func()) error {
	from, end := d.from+int64(len(d.content)), d.from+d.most
	var first, last, size int64
	switch {
	case out.ContentRange != nil:
		if _, err := fmt.Sscanf(*out.ContentRange, "bytes %d-%d/%d", &first, &last, &size); err != nil ||
			first < 0 || first > from || size > from && last < min(end, size)-1 {
			return badResponse(fmt.Sprintf("it has %q for %d bytes from %d", *out.ContentRange, end-from, from))
		}
	case out.ContentLength != nil && *out.ContentLength >= 0:
		size = *out.ContentLength
	default:
		return badResponse("it does not say how long the object is")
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
