package restore

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/backups"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

// Source answers calls. With an error, the answer may still have archives and checks.
type Source interface {
	Call(ctx context.Context, call archivecall.Call) (archivecall.Answer, error)
}

// Store is a source without a cluster. It answers the calls that only read.
type Store struct{ *archive.Reader }

// Call implements Source.
func (s Store) Call(ctx context.Context, call archivecall.Call) (archivecall.Answer, error) {
	a := s.Answer(ctx, call, "")
	switch {
	case ctx.Err() != nil: // the store would be said to hang
		return a, ctx.Err()
	case a.Error != nil:
		return a, s.Explain(a.Error)
	}
	return a, nil
}

// Explain adds the cure to an error. No broker is to blame here.
func (Store) Explain(err error) error {
	switch objects.CauseOf(err) {
	case objects.NoSettings, objects.NoStore, objects.Denied, objects.Unreachable:
		return failure.WithFix(err, "Check the store's address and keys, and that this machine has mounted it or can reach it.")
	}
	return withCure(err)
}

func withCure(err error) error {
	why, is := errors.AsType[*objects.Error](err)
	if !is {
		return err
	}
	return failure.WithFix(err, "%s", backups.Cure(why.Cause))
}

const (
	// AwayMax is how long a call is repeated while brokers start, restart or elect a controller.
	AwayMax = time.Minute
	// The pause between two tries doubles from the first to the last.
	pauseFirst = 100 * time.Millisecond
	pauseLast  = 2 * time.Second
)

// Cluster is the source that Conn leads to.
type Cluster struct {
	Conn *ops.Conn
	// Tell hears why a call is repeated.
	Tell func(text string)
}

// Call implements Source. Each call may be repeated: one that has had its effect finds that.
func (c Cluster) Call(ctx context.Context, call archivecall.Call) (archivecall.Answer, error) {
	began, told := c.Conn.Clock.Now(), ""
	for pause := pauseFirst; ; pause = min(2*pause, pauseLast) {
		a, err := c.Try(ctx, call)
		if call.Ticket = a.Ticket; a.Ticket != (archivecall.Ticket{}) { // the broker is not away, and its store not silent
			began = c.Conn.Clock.Now()
		}
		if !mayPass(err) || ctx.Err() != nil || c.Conn.Clock.Since(began) >= AwayMax {
			return a, withCure(err)
		}
		if pause > pauseFirst && err.Error() != told {
			told = err.Error()
			c.Tell("waiting: " + told)
		}
		if !clock.Wait(ctx, c.Conn.Clock, pause, nil) {
			return a, ctx.Err()
		}
	}
}

// Try calls once. Its error is a failure.Failure where asking again cannot help.
func (c Cluster) Try(ctx context.Context, call archivecall.Call) (archivecall.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, ops.CallMax+ops.SilenceMax)
	defer cancel()
	a, err := ops.CallArchive(ctx, c.Conn, call)
	if a.Error != nil && a.Error.Cause != archivecall.Waits {
		return a, withCure(err)
	}
	return a, err
}

func mayPass(err error) bool {
	_, isFinal := errors.AsType[*failure.Failure](err)
	return err != nil && !isFinal && !errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// Status asks how backups and restores are.
func (c Cluster) Status(ctx context.Context) (archivecall.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, ops.AnswerMax)
	defer cancel()
	return ops.Archive(ctx, c.Conn)
}
