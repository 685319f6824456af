package cluster

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/serving/report"
)

const consoleLong = `While ACLs are not enforced, the link lets one browser in without a login. It works
once, within ten minutes; whoever opens it can read and delete everything. Where the console
asks for a login, or for nothing, the link is only its address.

The link is for the broker that the command connects to, unless --broker names another.
Behind a tunnel, a proxy or a port mapping, --url says where the browser reaches that broker.
A path in it has to be the one in the broker's setting admin.console.path.`

// consoleRun holds the flags of one run of `holdfast console`.
type consoleRun struct {
	*app
	broker int32
	base   string // base is the value of --url, which splitURL reduces to scheme and host.
	root   string // root is the path of --url.
}

func consoleCommand(a *app) *cobra.Command {
	q := &consoleRun{app: a}
	cmd := &cobra.Command{Use: "console", Short: "Print a link that opens the web console", Long: consoleLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast console\n  holdfast console --broker 2 --url http://localhost:9645\n" +
			"  holdfast console --url https://tools.example/holdfast/",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if err := q.splitURL(); err != nil {
				return err
			}
			return a.Ask(cmd, q.print)
		})}
	cmd.Flags().Int32Var(&q.broker, "broker", -1, "id of the broker whose console to open")
	cmd.Flags().StringVar(&q.base, "url", "", "where the browser reaches that broker's admin listener")
	a.ClientFlags(cmd)
	return cmd
}

// splitURL splits --url into its origin (scheme and host) and its path.
func (q *consoleRun) splitURL() error {
	if q.base == "" {
		return nil
	}
	u, err := url.Parse(q.base)
	if err != nil || u.Host == "" || (q.base != "http://"+u.Host+u.Path && q.base != "https://"+u.Host+u.Path) {
		return failure.Usagef("--url %s: expected http://HOST:PORT or https://HOST:PORT, with a path or without", q.base)
	}
	q.base, q.root = u.Scheme+"://"+u.Host, strings.TrimSuffix(u.Path, "/")
	return nil
}

func (q *consoleRun) print(ctx context.Context, adm *kadm.Client) error {
	link, err := q.fetchLink(ctx)
	if err != nil {
		return err
	}
	if q.root != "" && q.root != link.Root {
		return failure.WithFix(fmt.Errorf("--url has the path %s/, but broker %d serves its console under %s/",
			q.root, link.Broker, display.Clean(link.Root)), "Start the broker with admin.console.path=%s, or correct --url.", q.root)
	}
	if q.base == "" {
		if q.base, err = originOf(ctx, adm, link); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintln(q.Streams.Out, display.Clean(q.base+link.Path))
	return err
}

// fetchLink requests a console link through each bootstrap broker in turn, and returns the first that succeeds.
func (q *consoleRun) fetchLink(ctx context.Context) (link report.ConsoleLink, err error) {
	for _, via := range q.Client.SeedBrokers() {
		if link, err = report.ConsoleLinkRoute.Read(ctx, ops.Door{Broker: q.broker, Via: via}); err == nil {
			return link, nil
		}
		err = fmt.Errorf("the broker gives no link to its console: %w", err)
	}
	return link, failure.WithFix(err,
		"With enforced ACLs, no link is needed: open the address in admin.listen.")
}

// originOf returns the scheme, host and port of the console. If the console listens on a wildcard address, the
// broker's advertised host is used.
func originOf(ctx context.Context, adm *kadm.Client, link report.ConsoleLink) (string, error) {
	host, port, err := net.SplitHostPort(link.Listen)
	if err != nil {
		return "", fmt.Errorf("read the address of the console: %w", err)
	}
	if net.ParseIP(host).IsUnspecified() {
		brokers, err := adm.ListBrokers(ctx)
		if err != nil {
			return "", err
		}
		at := slices.IndexFunc(brokers, func(b kadm.BrokerDetail) bool { return b.NodeID == int32(link.Broker) })
		if at < 0 {
			return "", failure.WithFix(fmt.Errorf("clients are not told where broker %d is", link.Broker), "Say it with --url.")
		}
		host = brokers[at].Host
	}
	return link.Scheme + "://" + net.JoinHostPort(host, port), nil
}
