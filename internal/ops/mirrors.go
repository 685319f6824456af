package ops

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/report"
)

// Mirrors fetches the status of the named mirror link, or of all links if `name` is empty. The error is
// ErrNoSuchReport if the broker does not support mirroring.
func Mirrors(ctx context.Context, a *Conn, name string) (all mirrorcall.Links, err error) {
	all, err = report.MirrorsRoute.With("?link="+url.QueryEscape(name)).Read(ctx, a)
	return all, explainNoLinks(a, err)
}

// CallLink sends a call about a mirror link to any broker. A failure reported in the response is also returned as
// the error, of type *mirrorsource.Error.
func CallLink(ctx context.Context, a *Conn, call mirrorcall.Call) (mirrorcall.Reply, error) {
	answer, err := callService(ctx, a.Client, CallTimeout, mirrorcall.Operation, call)
	if err != nil {
		return answer, explainNoLinks(a, err)
	}
	if answer.Error != nil {
		return answer, answer.Error
	}
	return answer, nil
}

func explainNoLinks(a *Conn, err error) error {
	if !errors.Is(err, ErrNoSuchReport) {
		return err
	}
	return failure.WithFix(fmt.Errorf("a broker at %s knows no links: %w", a.Target, ErrNoSuchReport),
		"Run this against the Holdfast cluster that gets the copy, and upgrade it if it is older than this command.")
}

// ReadOnlyMirrors returns, by topic name, the reason why each mirrored or failed-back topic refuses writes. It
// returns nil if the mirror status cannot be fetched.
func ReadOnlyMirrors(ctx context.Context, a *Conn) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, TimeoutOverhead)
	defer cancel()
	all, err := Mirrors(ctx, a, "")
	if err != nil {
		return nil
	}
	why := map[string]string{}
	for _, l := range all.Links {
		for _, t := range l.Topics {
			switch {
			case t.IsCopying():
				why[t.Name] = fmt.Sprintf("it is a mirror, and takes no writes until `%s`",
					shell.Holdfast("mirror promote").With("--link", l.Name))
			case t.Failback.IsClosed():
				why[t.Name] = "it has moved back to its source, and takes no writes here"
			}
		}
	}
	return why
}
