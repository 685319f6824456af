package restore

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

// Source executes archive calls, either through a cluster or directly on an object store. Even with an error, the
// reply may contain Archives and Checks.
type Source interface {
	Call(ctx context.Context, call archivecall.Call) (archivecall.Reply, error)
}

// Store is a Source that reads an object store directly, without a cluster. It supports only the read-only calls.
type Store struct{ *archivestore.Reader }

// Call executes a read-only call directly on the object store. It implements Source.
func (s Store) Call(ctx context.Context, call archivecall.Call) (archivecall.Reply, error) {
	a := s.Handle(ctx, call, "")
	switch {
	case ctx.Err() != nil: // Report the cancellation itself, which would otherwise appear as a hanging store.
		return a, ctx.Err()
	case a.Error != nil:
		return a, s.Explain(a.Error)
	}
	return a, nil
}

// Explain adds a suggested fix to a store error. For access errors, the advice refers to this machine, because no
// broker is involved.
func (Store) Explain(err error) error {
	switch objects.CauseOf(err) {
	case objects.NoSettings, objects.NoStore, objects.Denied, objects.Unreachable:
		return failure.WithFix(err, "Check the store's address and keys, and that this machine has mounted it or can reach it.")
	}
	return withFix(err)
}

func withFix(err error) error {
	why, is := errors.AsType[*objects.Error](err)
	if !is {
		return err
	}
	return failure.WithFix(err, "%s", archivestatus.Fix(why.Cause))
}

const (
	// RetryTimeout is how long a call is retried while brokers start, restart or elect a controller.
	RetryTimeout = time.Minute
	// The backoff between two attempts doubles from backoffMin up to backoffMax.
	backoffMin = 100 * time.Millisecond
	backoffMax = 2 * time.Second
)

// Cluster is a Source that sends archive calls to a cluster over Conn.
type Cluster struct {
	Conn *ops.Conn
	// OnRetry is called with a message for the user that says why a call is being retried.
	OnRetry func(text string)
}

// Call sends a call to the cluster, and retries temporary errors. It implements Source. Every call is safe to
// repeat, because the broker detects a call that has already taken effect.
func (c Cluster) Call(ctx context.Context, call archivecall.Call) (archivecall.Reply, error) {
	began, told := c.Conn.Clock.Now(), ""
	for pause := backoffMin; ; pause = min(2*pause, backoffMax) {
		a, err := c.Try(ctx, call)
		// A ticket shows that the broker is up and still reading its store, so restart the timeout.
		if call.Ticket = a.Ticket; a.Ticket != (archivecall.Ticket{}) {
			began = c.Conn.Clock.Now()
		}
		if !isRetriable(err) || ctx.Err() != nil || c.Conn.Clock.Since(began) >= RetryTimeout {
			return a, withFix(err)
		}
		if pause > backoffMin && err.Error() != told {
			told = err.Error()
			c.OnRetry("waiting: " + told)
		}
		if !clock.Wait(ctx, c.Conn.Clock, pause, nil) {
			return a, ctx.Err()
		}
	}
}

// Try sends a call once, without retries. If the broker's reply reports a cause that retrying cannot fix, the error
// is a failure.Failure.
func (c Cluster) Try(ctx context.Context, call archivecall.Call) (archivecall.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, ops.CallTimeout+ops.TimeoutOverhead)
	defer cancel()
	a, err := ops.CallArchive(ctx, c.Conn, call)
	if a.Error != nil && a.Error.Cause != archivecall.Retriable {
		return a, withFix(err)
	}
	return a, err
}

func isRetriable(err error) bool {
	_, isFinal := errors.AsType[*failure.Failure](err)
	return err != nil && !isFinal && !errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// Status fetches the status of the cluster's backups and restores.
func (c Cluster) Status(ctx context.Context) (archivecall.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	return ops.Archive(ctx, c.Conn)
}
