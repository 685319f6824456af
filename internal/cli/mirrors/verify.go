package mirrors

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const verifyLong = `The comparison covers the offset, timestamp, key, value and headers of every committed record. The
two sides compact at their own pace, so in a compacted topic each key's newest value counts. Offsets
that only one side has deleted are listed, and are no difference.

Producers may go on. The brokers read both sides in full, without the link's throttle.

Exit status: 0 equal, 10 a difference, 11 not everything could be compared.`

func verifyCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	cmd := &cobra.Command{Use: "verify LINK", Short: "Compare every record of the mirrors with the source", Long: verifyLong,
		Args:    command.ArgRange(0, 1),
		Example: "  holdfast mirror verify old\n  holdfast mirror verify old --topics orders -O json"}
	o.topicsFlag(cmd, "only the topics that match this regular expression")
	o.waitFlag(cmd, "how long to wait until the mirrors have reached the source's ends")
	o.setHandler(cmd, nil, o.verify)
	return cmd
}

// These are the results of `mirror verify`, from the best to the worst.
const (
	equal     = "equal"
	unknown   = "unknown"
	different = "different"
)

func resultOf(all []cutover.Comparison) string {
	switch {
	case slices.ContainsFunc(all, func(c cutover.Comparison) bool {
		return c.Differences > 0 || c.Unfinished != nil && c.Unfinished.Cause == mirrorsource.Diverged
	}):
		return different
	case slices.ContainsFunc(all, func(c cutover.Comparison) bool { return c.Unfinished != nil }):
		return unknown
	}
	return equal
}

func (r *run) verify(ctx context.Context, l cutover.Link) error {
	v, err := l.Verify(ctx, r.topics)
	if err != nil {
		return err
	}
	result := resultOf(v.Partitions)
	err = r.Show(struct {
		Result string `json:"result"`
		cutover.Verification
	}{result, v}, func(p *page, _ bool) { r.writeVerification(p, v) })
	switch result {
	case different:
		return display.CmpOr(err, command.Exit(command.ExitBad))
	case unknown:
		return display.CmpOr(err, command.Exit(command.ExitUnknown))
	}
	return err
}

func (r *run) writeVerification(p *page, v cutover.Verification) {
	var rows [][]any
	for rest := v.Partitions; len(rest) > 0; {
		n, records, keys := 0, int64(0), int64(0)
		for ; n < len(rest) && rest[n].Topic == rest[0].Topic; n++ {
			records, keys = records+rest[n].Records, keys+rest[n].Keys
		}
		compared := units.Plural(records, "record")
		if rest[0].Compacted {
			compared = units.Plural(keys, "key")
		}
		rows, rest = append(rows, []any{rest[0].Topic, fmt.Sprint(n), compared, resultOf(rest[:n])}), rest[n:]
	}
	p.Grid([]any{"TOPIC", "PARTITIONS", "EQUAL", "RESULT"}, rows)
	for _, c := range v.Partitions {
		writeComparison(p, c)
	}
	if len(v.Losses) > 0 {
		p.Line("These ranges are open; `%s` ends their warnings:", shell.Holdfast("mirror accept", r.name))
		writeLosses(p, v.Losses)
	}
	switch result := resultOf(v.Partitions); {
	case result == different:
		p.Line("The copy differs. Save what you need of it. %s.", cutover.Fix(r.name, cutover.Differs))
	case result == unknown:
		p.Line("No difference was found, but not everything was compared. `%s` says what is wrong.", cutover.StatusCommand(r.name))
	case slices.ContainsFunc(v.Partitions, func(c cutover.Comparison) bool { return c.Compacted }):
		p.Line("Both sides are equal. To promote these topics without comparing them again, add --verified-at %s",
			v.Began.UTC().Format(time.RFC3339))
	default:
		p.Line("Both sides are equal.")
	}
}

func writeComparison(p *page, c cutover.Comparison) {
	place := fmt.Sprintf("%s-%d", c.Topic, c.Partition)
	for _, d := range c.First {
		p.Line("%s: %s", place, d)
	}
	if more := c.Differences - int64(len(c.First)); more > 0 {
		p.Line("%s: and %d more", place, more)
	}
	for _, x := range c.Removed {
		side := "this cluster"
		if x.AtSource {
			side = "the source"
		}
		p.Line("%s: offsets %d to %d were not compared, because %s has deleted them", place, x.From, x.To-1, side)
	}
	if c.Unfinished != nil {
		p.Line("%s: not compared to its end (%s): %s", place, c.Unfinished.Cause, c.Unfinished.Text)
	}
}
