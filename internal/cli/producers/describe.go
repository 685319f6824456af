package producers

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
)

const describeLong = `The fixes are settings of the producer's client library. Quotas that have throttled it in the last
five minutes are shown too. '' is a client without an id.

The exit status is 11 if producer errors may be missing, as when a broker is down. This needs the
Describe permission on the cluster.`

func (a *app) describeCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "describe CLIENT_ID", Short: "Show a producer's errors and risks, and the fix",
		Long: describeLong, Args: command.ArgRange(1, 1), Example: "  holdfast producer describe checkout"}
	return a.withFilter(cmd, func(f drop.Filter) error {
		return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error {
			seen, err := ops.Producers(ctx, a.Conn, f)
			if err != nil {
				return err
			}
			r := reportOf(seen)
			if len(r.Producers)+len(r.MissingTopics) == 0 && r.Complete {
				return failure.WithFix(fmt.Errorf("no broker of %s remembers such a producer with client id %q", a.Target, *f.ClientID),
					"`holdfast producer list` shows the producers that they know. A client that cannot log in, or whose user has no "+
						"permission on the topic, may never send a record. Look for its user in audit.log in each broker's data directory.")
			}
			return a.printListing(r, func(bool) error {
				var blocks []string
				for _, p := range r.Producers {
					blocks = append(blocks, description(p))
				}
				_, err := io.WriteString(a.Streams.Out, strings.Join(blocks, "\n"))
				return err
			})
		})
	})
}

func description(p dropadvice.Producer) string {
	var out strings.Builder
	say := func(label, text string) { fmt.Fprintf(&out, "%-11s%s\n", label, text) }
	say("Producer:", p.Who())
	say("Topic:", p.TopicName())
	say("Software:", p.Library())
	say("Delivery:", display.Dash(string(p.Delivery)))
	say("Last seen:", p.LastSeen.UTC().Format(time.RFC3339))
	say("Records:", fmt.Sprintf("%d written, %d retried, %d waiting for a retry", p.Written, p.Retried, p.Waiting))
	for i, t := range p.Problems {
		label := "Risk:"
		if i < len(p.Evidence) {
			label = "Evidence:"
		} else if t.Kind == finding.Throttled {
			label = "Throttled:"
		}
		say(label, t.Text)
		label = "  fix:"
		for sentence := range strings.SplitAfterSeq(t.Fix, ". ") {
			say(label, strings.TrimSpace(sentence))
			label = ""
		}
	}
	if len(p.Evidence) > 0 {
		say("Then:", p.AcceptCommand())
	}
	return out.String()
}
