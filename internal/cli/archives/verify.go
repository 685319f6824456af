package archives

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/units"
	"holdfast/internal/storage/objects"
)

const verifyLong = `Every byte is compared with its checksum. Without --point or --time, the newest point is read.
Partitions that the point lists as incomplete are named, too.

` + withoutCluster + `

Exit status: 0 all of it can be read, 10 an object is missing or corrupt, 1 the store fails.`

// progressInterval is the minimum time between two progress lines of `archive verify`.
const progressInterval = 5 * time.Second

func verifyCommand(a *connect.App) *cobra.Command {
	o := &readOnlyRun{run: run{App: a}}
	cmd := &cobra.Command{Use: "verify", Short: "Read a whole restore point, and name what is damaged", Long: verifyLong,
		Args: command.ArgRange(0, 0),
		Example: "  holdfast archive verify\n  holdfast archive verify --time -24h --topic orders\n" +
			"  holdfast archive verify --config /etc/holdfast/server.properties"}
	topics := cmd.Flags().StringSlice("topic", nil, "only this topic, or those of a pattern such as 'shop.*'; may be repeated")
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	return o.setSourceHandler(cmd, func(ctx context.Context, from restore.Source) error { return o.verify(ctx, from, *topics) })
}

func (r *readOnlyRun) verify(ctx context.Context, from restore.Source, topics []string) error {
	var v restore.Verification
	topics, err := r.expandPatterns(ctx, from, topics)
	if err == nil {
		v, err = restore.Verify(ctx, from, r.choice, topics, r.progress())
	}
	// A damage error here means that the restore point's own object is missing or corrupt.
	if f, is := errors.AsType[*failure.Failure](err); is && objects.CauseOf(err).IsDamage() {
		f.Code = command.ExitBad
	}
	if err != nil {
		for _, n := range v.Damaged {
			r.Say("damaged: %s", restore.PartitionErrorText(n))
		}
		return err
	}
	err = r.Show(v, func(p *page, _ bool) { r.writeVerification(p, v) })
	if len(v.Damaged)+len(v.Unreadable) > 0 {
		return display.CmpOr(err, command.Exit(command.ExitBad))
	}
	return err
}

// progress returns a callback that prints the progress of a verification, at most once per progressInterval.
func (r *run) progress() func(restore.Verification) {
	now := r.Streams.Clock
	began, toldAt := now.Now(), now.Now()
	return func(v restore.Verification) {
		if now.Since(toldAt) < progressInterval {
			return
		}
		toldAt = now.Now()
		rate := max(int64(float64(v.Bytes)/now.Since(began).Seconds()), 1)
		text := fmt.Sprintf("%d of %s, %s of about %s at %s/s", v.Read, units.Plural(v.Partitions, "partition"), units.Size(v.Bytes),
			units.Size(max(v.Size, v.Bytes)), units.Size(rate))
		if left := (v.Size - v.Bytes) / rate; left > 0 && v.Bytes > 0 {
			text += ", " + units.Estimate(left) + " left"
		}
		r.Say("reading: %s", text)
	}
}

func (r *run) writeVerification(p *page, v restore.Verification) {
	p.Line("Point %s: read %s in %s, %s.", r.pointText(v.Point), units.Plural(v.Records, "record"), units.Plural(v.Read, "partition"),
		units.Size(v.Bytes))
	writeNotes(p, "incomplete", v.Incomplete, true)
	writeStaleOffsets(p, v.Point)
	writeNotes(p, "damaged", v.Damaged, true)
	if v.MoreDamaged > 0 {
		p.Line("damaged: %d more", v.MoreDamaged)
	}
	writeUnreadable(p, v.Unreadable)
	isSame := func(x, y archivecall.PartitionError) bool { return x.Compare(y) == 0 }
	switch partitions := len(slices.CompactFunc(slices.Clone(v.Damaged), isSame)); {
	case partitions > 0:
		p.Line("%s cannot be restored from this point. %s", units.Plural(partitions, "partition"), archivestatus.Fix(v.Damaged[0].Cause))
	case len(v.Unreadable) > 0:
		p.Line("This point can be restored. %s", archivestatus.Fix(v.Unreadable[0].Error.Cause))
	default:
		p.Line("Nothing is damaged.")
	}
}
