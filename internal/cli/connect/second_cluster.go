package connect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// SecondCluster holds the flags with which a command reaches a second cluster. The environment and the current
// profile belong to the first cluster and are ignored, so that the second cluster never learns their password.
type SecondCluster struct {
	prefix        string
	brokers       []string
	options       []string
	file, profile string
}

// Flags adds the equivalents of -b, -X, -F and --profile to cmd, under names that start with `prefix`.
func (o *SecondCluster) Flags(a *App, cmd *cobra.Command, prefix string) {
	o.prefix = prefix
	f := cmd.Flags()
	f.StringSliceVar(&o.brokers, prefix+"-brokers", nil, "as -b, for the "+prefix)
	f.StringArrayVar(&o.options, prefix+"-option", nil, "as -X, for the "+prefix)
	f.StringVar(&o.file, prefix+"-config", "", "as -F, for the "+prefix)
	f.StringVar(&o.profile, prefix+"-profile", "", "as --profile, for the "+prefix)
	a.CompleteFlag(cmd, prefix+"-brokers", cobra.NoFileCompletions)
	a.CompleteFlag(cmd, prefix+"-option", completeClientOptions)
	a.CompleteFlag(cmd, prefix+"-profile", a.CompleteProfiles)
}

// IsGiven reports whether any flag for the second cluster was set.
func (o *SecondCluster) IsGiven() bool {
	return len(o.brokers)+len(o.options) > 0 || o.file != "" || o.profile != ""
}

// Config builds the second cluster's client configuration from its profile, properties file and options, in rising
// precedence. There is no default broker address.
func (o *SecondCluster) Config(a *App) (c ops.ClientConfig, err error) {
	c = ops.DefaultClient()
	c.AnswerTimeout = a.AnswerTimeout
	var options []string
	if o.profile != "" {
		all, err := a.LoadProfiles()
		if err != nil {
			return c, err
		}
		p, has := all.Profiles[o.profile]
		if !has {
			return c, failure.Usagef("--%s-profile %s: there is no such profile", o.prefix, display.Clean(o.profile))
		}
		c.Brokers, c.Profile, options = slices.Clone(p.Brokers), o.profile, p.Options
	}
	if o.file != "" {
		inFile, err := a.propertiesIn(o.file, len(o.brokers) > 0 || brokersIn(o.options) != nil, "--"+o.prefix+"-brokers")
		if err != nil {
			return c, err
		}
		options = slices.Concat(options, inFile)
	}
	if c, err = a.WithOptions(c, slices.Concat(options, o.options)); err != nil {
		return c, fmt.Errorf("for the %s: %w", o.prefix, err)
	}
	if len(o.brokers) > 0 {
		c.Brokers, c.Profile = slices.Clone(o.brokers), ""
	}
	if len(c.Brokers) == 0 {
		return c, failure.Usagef("missing flag: name the %s with --%[1]s-brokers HOST:PORT, --%[1]s-config FILE or --%[1]s-profile NAME",
			o.prefix)
	}
	for i, b := range c.Brokers {
		if c.Brokers[i], err = addressOf(strings.TrimSpace(b), c.Security); err != nil {
			return c, failure.Usagef("--%s-brokers %q: %v", o.prefix, b, err)
		}
		if c.Brokers[i] == "" {
			return c, failure.Usagef("--%s-brokers %q: expected HOST:PORT", o.prefix, b)
		}
	}
	c.Secured, err = Secure(c.Security)
	return c, err
}

// Connect returns a client for the second cluster after a successful ping. The caller closes the client.
func (o *SecondCluster) Connect(ctx context.Context, a *App, c ops.ClientConfig) (*kgo.Client, error) {
	client, _, err := c.NewClient(a.Streams.Clock)
	if err != nil {
		return nil, failure.Usagef("for the %s: %v", o.prefix, err)
	}
	c.Secured.AwaitLookups(ctx, c.Brokers...)
	ctx, cancel := context.WithTimeout(ctx, c.ConnectTimeout())
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		client.Close()
		// err is deliberately not wrapped, because the code that explains connection errors would blame the first
		// cluster.
		return nil, failure.WithFix(fmt.Errorf("connect to the %s at %s: %s", o.prefix, c.Target(), display.Clean(err.Error())),
			"Check --%s-brokers, and the TLS and SASL settings in --%[1]s-config. Nothing was changed.", o.prefix)
	}
	return client, nil
}
