package admin

import (
	"context"
	"log/slog"
	"strings"
)

// errorLog passes the messages of net/http to the broker's log.
type errorLog struct{ slog.Handler }

// Handle logs one message. A failed TLS handshake gets the debug level, because every probe of the port causes one.
func (l errorLog) Handle(ctx context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "http: TLS handshake error") {
		r.Level = slog.LevelDebug
	}
	slog.New(l.Handler).Log(ctx, r.Level, "admin listener error", "error", r.Message)
	return nil
}
