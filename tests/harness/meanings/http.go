package meanings

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/schema"
)

// At returns a client for the schema registry at `address` (HOST:PORT). Each call uses a new connection.
func At(address string, dial func(address string, limit time.Duration) (net.Conn, error)) schemacopy.Registry {
	client := &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return dial(address, time.Second) }}}
	return func(ctx context.Context, call schema.Call) (schema.Answer, error) {
		q, err := http.NewRequestWithContext(ctx, call.Method, "http://"+address+call.Target, bytes.NewReader(call.Body))
		if err != nil {
			return schema.Answer{}, err
		}
		got, err := client.Do(q)
		if err != nil {
			return schema.Answer{}, err
		}
		body, err := io.ReadAll(got.Body)
		return schema.Answer{Status: got.StatusCode, Body: body}, errors.Join(err, got.Body.Close())
	}
}
