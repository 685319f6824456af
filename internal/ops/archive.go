package ops

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/failure"
	"holdfast/internal/serving/report"
)

// Archive fetches the status of the cluster's backups and restores. The error is ErrNoSuchReport if the broker does
// not support archives.
func Archive(ctx context.Context, a *Conn) (status archivecall.Status, err error) {
	status, err = report.ArchiveRoute.Read(ctx, a)
	return status, explainNoArchive(a, err)
}

// CallArchive sends an archive call to the broker named in the call's ticket, or to any broker if there is no
// ticket. A failure reported in the response is also returned as the error, of type *objects.Error.
func CallArchive(ctx context.Context, a *Conn, call archivecall.Call) (archivecall.Reply, error) {
	var to kmsg.Requestor = a.Client
	if call.Ticket != (archivecall.Ticket{}) {
		to = a.Client.Broker(int(call.Ticket.Broker))
	}
	answer, err := callService(ctx, to, CallTimeout, archivecall.Operation, call)
	if err != nil {
		return answer, explainNoArchive(a, err)
	}
	if answer.Error != nil {
		return answer, answer.Error
	}
	return answer, nil
}

func explainNoArchive(a *Conn, err error) error {
	if !errors.Is(err, ErrNoSuchReport) {
		return err
	}
	return failure.WithFix(fmt.Errorf("a broker at %s knows no archive: %w", a.Target, ErrNoSuchReport),
		"Run this against a Holdfast cluster, and upgrade it if it is older than this command.")
}
