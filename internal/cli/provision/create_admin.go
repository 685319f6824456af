package provision

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/security"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const createAdminLong = `Run this as root on one host of a new cluster, with admin/root.password from "cluster init". It waits
until the cluster has formed, and logs in with the broker secret. It then does the same as
"acl grant admin root" and "user create root". If that user exists, it changes nothing.

The broker of a "cluster init" with one host creates its cluster only when this command asks. Do not run
the command for a broker that has lost its disk, and should rejoin other brokers.`

func (a *app) createAdminCommand() *cobra.Command {
	var source security.PasswordSource
	var dir string
	var wait time.Duration
	cmd := &cobra.Command{Use: "create-admin", Short: "Create the administrator of a new cluster", Long: createAdminLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  ssh root@a.example holdfast cluster create-admin --password-stdin < holdfast-cluster/admin/root.password",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			password, generated, err := a.Password(source)
			if err != nil {
				return err
			}
			if generated != "" {
				return failure.Usagef("the password is missing: pass admin/root.password with --password-stdin or --password-file")
			}
			c, err := a.localBroker(dir)
			if err != nil {
				return err
			}
			ctx, cancel := a.Interruptible(cmd.Context())
			defer cancel()
			return a.createAdminWithin(ctx, &adminCreation{app: a, client: c, password: password}, wait)
		})}
	source.Flags(cmd)
	cmd.Flags().StringVar(&dir, "config-dir", configDir, "the broker's configuration directory")
	cmd.Flags().DurationVar(&wait, "wait", 5*time.Minute, "how long to wait for the cluster")
	return cmd
}

// localBroker returns the address and the secret of the broker that is installed in `dir`.
func (a *app) localBroker(dir string) (ops.ClientConfig, error) {
	c := ops.DefaultClient()
	installed, err := readFolder(dir)
	if err != nil {
		return c, err
	}
	const fix = "Run this command on a broker's host, after `holdfast cluster install`."
	file := filepath.Join(dir, settingsFile)
	if installed[settingsFile] == nil {
		return c, failure.WithFix(fmt.Errorf("%s does not exist", file), fix)
	}
	settings, err := parseSettings(installed[settingsFile], dir)
	if err != nil {
		return c, err
	}
	c.Brokers, c.SecretFile = advertised(settings), settings["broker.secret.file"]
	if len(c.Brokers) == 0 || c.SecretFile == "" {
		return c, failure.WithFix(fmt.Errorf("%s lacks advertised.listeners or broker.secret.file", file), fix)
	}
	// A host behind NAT does not have its advertised address, so loopback is tried next. Beside a broker that advertises
	// a loopback address, 127.0.0.1 may be another broker.
	if _, port, err := net.SplitHostPort(c.Brokers[0]); err == nil && !config.IsLoopback(c.Brokers[0]) {
		c.Brokers = append(c.Brokers, net.JoinHostPort("127.0.0.1", port))
	}
	_, err = a.BrokerSecrets(c)
	return c, err
}

// formationChecks lists the usual reasons why a new cluster does not form. `address` is that of this host's broker.
func formationChecks(address string) string {
	port := address[strings.LastIndex(address, ":")+1:]
	return "check that each host has installed its own folder and runs its broker, that all host names resolve,\n" +
		"and that port " + port + " is open between the hosts. `journalctl -u holdfast` shows what a broker waits for."
}

// reasonInterval is the least time between two reports of what the broker waits for.
const reasonInterval = 10 * time.Second

func (a *app) createAdminWithin(ctx context.Context, creation *adminCreation, wait time.Duration) error {
	began, hasExplained, hasAnnounced := a.Streams.Clock.Now(), false, false
	checks := formationChecks(creation.client.Brokers[0])
	said, saidAt := "", time.Time{}
	for {
		existed, err := creation.try(ctx)
		if existed {
			return failure.WithFix(fmt.Errorf("user %s exists, so nothing was changed", administrator),
				"`%s` changes the password.", shell.Holdfast("user alter", administrator))
		}
		if err == nil {
			return a.report(administrator, "created, and may do everything")
		}
		result := creation.requestCluster(ctx)
		if result.Refusal != "" {
			return fmt.Errorf("no new cluster was created: %s", result.Refusal)
		}
		if result.WasEmpty && result.WaitsFor == "" && !hasAnnounced {
			hasAnnounced = true
			a.Talk("asked this host's broker to create a new, empty cluster")
		}
		if !hasExplained {
			hasExplained = true
			a.Talk("waiting for up to %s until all brokers have started and formed the cluster", units.Duration(wait))
			a.Talk("If this lasts, %s", checks)
		}
		if reason := result.WaitsFor; reason != "" {
			err = fmt.Errorf("this host's broker is waiting: %s", reason)
			if reason != said && a.Streams.Clock.Since(saidAt) >= reasonInterval {
				a.Talk("%v", err)
				said, saidAt = reason, a.Streams.Clock.Now()
			}
		}
		if a.Streams.Clock.Since(began) >= wait || !clock.Wait(ctx, a.Streams.Clock, time.Second, nil) {
			return failure.WithFix(fmt.Errorf("create the user %s: %w", administrator, err),
				"A new cluster forms once all its brokers reach each other.\nIf it has not, %s", checks)
		}
	}
}

// adminCreation creates the administrator, in as many attempts as a starting cluster needs.
type adminCreation struct {
	*app
	client   ops.ClientConfig
	password string
	// isNew is true once an attempt has found no such user. A later one may find the user that it has created itself.
	isNew bool
}

// requestCluster asks this host's broker to create the cluster. The result is zero if the broker cannot be asked; the
// error of `try` then says why.
func (c *adminCreation) requestCluster(ctx context.Context) lifecycle.RequestResult {
	secrets, err := c.BrokerSecrets(c.client)
	if err != nil {
		return lifecycle.RequestResult{}
	}
	for _, address := range c.client.Brokers {
		if result, err := lifecycle.RequestCluster(ctx, env.NewReal(), address, secrets[0]); err == nil {
			return result
		}
	}
	return lifecycle.RequestResult{}
}

// try creates the ACLs before the user, so that an interrupted command can be repeated.
func (c *adminCreation) try(ctx context.Context) (existed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	adm, err := c.ConnectAsOperator(ctx, c.client)
	if err != nil {
		return false, err
	}
	defer adm.Close()
	if !c.isNew {
		has, err := accessadmin.MechanismsOf(ctx, adm, administrator)
		if err != nil || len(has) > 0 {
			return len(has) > 0, err
		}
		c.isNew = true
	}
	rules, err := accessadmin.ACLNames{}.Role("admin", administrator)
	if err != nil {
		return false, err
	}
	refusals, err := accessadmin.CreateACLs(ctx, c.Client, rules)
	if err := cmp.Or(append(refusals, err)...); err != nil {
		return false, err
	}
	mechanism := accessadmin.DefaultMechanism(ctx, c.Conn)
	if mechanism != kadm.ScramSha512 {
		c.Talk("the brokers offer only %s: set that as sasl.mechanism in the client files in admin/", mechanism)
	}
	user := accessadmin.NewPassword{User: administrator, Password: c.password, Iterations: accessadmin.DefaultIterations,
		Want: []kadm.ScramMechanism{mechanism}}
	return false, user.Set(ctx, adm)
}
