package provision

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/failure"
	"holdfast/internal/security/authority"
	"holdfast/internal/security/clientfile"
)

// sayReplaceCA is the advice for a CA that expires, or whose key is lost.
const sayReplaceCA = "Clients must trust a new CA before the brokers use it: see \"Replace the CA\" in docs/guide/security.md."

func (a *app) certCommand() *cobra.Command {
	return command.Parent("cert", "Issue and renew the certificates of brokers and clients", nil,
		a.certCACommand(), a.certBrokerCommand(), a.certClientCommand())
}

func validUntil(end time.Time) string {
	return "certificate valid until " + end.UTC().Format(time.DateOnly)
}

// warnOfEndingCA says that a certificate cannot be renewed beyond the expiry of `ca`. It does nothing if `ca` is nil.
func (a *app) warnOfEndingCA(ca *x509.Certificate) {
	if ca != nil {
		a.Talk("warning: the CA %q expires on %s, and no certificate that it issues works after that.\n%s",
			ca.Subject, ca.NotAfter.UTC().Format(time.DateOnly), sayReplaceCA)
	}
}

func (a *app) certCACommand() *cobra.Command {
	var d directory
	cmd := &cobra.Command{Use: "ca", Short: "Create a certificate authority for an existing cluster", Args: command.ArgRange(0, 0),
		Long:              "The authority lasts ten years. For a new cluster, \"cluster init\" creates it.",
		ValidArgsFunction: cobra.NoFileCompletions, Example: "  holdfast cert ca",
		RunE: command.Run(func(*cobra.Command, []string) error {
			if err := d.create(func() error { return d.createCA(a.Streams.Clock.Now()) }); err != nil {
				return err
			}
			return a.report(d.path, fmt.Sprintf("give %s to clients, and keep %s off the brokers", caFile, caKeyFile))
		})}
	d.flag(cmd)
	return cmd
}

const certBrokerLong = `Each host's folder gets a new key, and a certificate that lasts a year. "cluster install" installs them.
A renewed certificate keeps the names of the one that it replaces in the folder.

Without arguments, the command renews the certificates of all hosts of "cluster init" and "cluster add-host".`

func (a *app) certBrokerCommand() *cobra.Command {
	var d directory
	var aliases []string
	cmd := &cobra.Command{Use: "broker [HOST...]", Short: "Issue or renew the brokers' certificates", Long: certBrokerLong,
		Args: command.ArgRange(0, command.Unlimited), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cert broker\n  holdfast cert broker a.example --alias console.example.com",
		RunE: command.Run(func(_ *cobra.Command, names []string) error {
			if len(names) == 0 {
				all, err := d.hosts()
				if err != nil {
					return failure.WithFix(err, "Name the hosts, or the cluster directory with --dir.")
				}
				for _, h := range all {
					names = append(names, h.Name)
				}
			}
			if err := errors.Join(parseNames(names), parseNames(aliases)); err != nil {
				return err
			}
			issuer, ca, err := d.issuer()
			if err != nil {
				return err
			}
			a.warnOfUnlisted(&d, names)
			a.warnOfEndingCA(issuer.Ending(a.Streams.Clock.Now()))
			var failed error
			for _, name := range names {
				failed = errors.Join(failed, a.issueBroker(issuer, ca, d.hostFolder(name), append([]string{name}, aliases...)))
			}
			return failed
		})}
	d.flag(cmd)
	cmd.Flags().StringSliceVar(&aliases, "alias", nil, "another host name or IP address for the certificates; may be repeated")
	return cmd
}

// warnOfUnlisted warns of each name that the directory's list of hosts lacks. A directory from `cert ca` has no list.
func (a *app) warnOfUnlisted(d *directory, names []string) {
	all, err := d.hosts()
	if err != nil {
		return
	}
	for _, name := range names {
		if !slices.ContainsFunc(all, func(h host) bool { return h.Name == name }) {
			a.Talk("warning: %s does not list %s. Unless you added that broker by hand, check the name.", d.file(hostsFile), name)
		}
	}
}

// parseNames replaces each name with its canonical form.
func parseNames(names []string) (err error) {
	for i := range names {
		names[i], err = parseName(names[i])
		if err != nil {
			return err
		}
	}
	return nil
}

// issueBroker replaces the keystore in a host's folder with one for `names` and for the names that it had.
func (a *app) issueBroker(issuer *authority.Authority, ca, folder string, names []string) error {
	earlier, err := namesIn(filepath.Join(folder, keystoreFile))
	if err != nil {
		return err
	}
	names = slices.Concat(names, earlier)
	slices.Sort(names)
	names = slices.Compact(names)
	pair, err := issuer.IssueBroker(names, a.Streams.Clock.Now())
	if err != nil {
		return err
	}
	f := files{keystoreFile: pair.Keystore(), caFile: []byte(ca)}
	if err := f.writeTo(folder); err != nil {
		return err
	}
	return a.report(folder, validUntil(pair.Expires)+" for "+strings.Join(names, ", "))
}

// namesIn returns the host names and IP addresses of the certificate in a PEM keystore, or none if the file is missing.
func namesIn(keystore string) ([]string, error) {
	pair, err := tls.LoadX509KeyPair(keystore, keystore)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the names in %s: %w; to issue a certificate without them, delete the file", keystore, err)
	}
	names := pair.Leaf.DNSNames
	for _, ip := range pair.Leaf.IPAddresses {
		names = append(names, ip.String())
	}
	return names, nil
}

// userName matches the names that need no escaping in a certificate's subject or in a path.
var userName = regexp.MustCompile(`^\w[\w.@-]{0,63}$`)

func (a *app) certClientCommand() *cobra.Command {
	var d directory
	cmd := &cobra.Command{Use: "client USER", Short: "Issue or renew a client's certificate for mTLS", Args: command.ArgRange(1, 1),
		Long:              "The certificate has the subject CN=USER, and lasts a year. It is written to clients/USER, with client files.",
		ValidArgsFunction: cobra.NoFileCompletions, Example: "  holdfast cert client billing",
		RunE: command.Run(func(_ *cobra.Command, args []string) error { return a.issueClient(&d, args[0]) })}
	d.flag(cmd)
	return cmd
}

func (a *app) issueClient(d *directory, user string) error {
	if !userName.MatchString(user) {
		return failure.Usagef("%q: expected a user name of up to 64 letters, digits and _ . @ -", user)
	}
	issuer, ca, err := d.issuer()
	if err != nil {
		return err
	}
	a.warnOfEndingCA(issuer.Ending(a.Streams.Clock.Now()))
	pair, err := issuer.IssueClient(user, a.Streams.Clock.Now())
	if err != nil {
		return err
	}
	f, err := clientFiles(clientfile.Login{CA: ca, User: user, Certificate: pair})
	if err != nil {
		return err
	}
	folder := filepath.Join(d.path, "clients", user)
	if err := f.writeTo(folder); err != nil {
		return err
	}
	if err := a.report(folder, "client files, "+validUntil(pair.Expires)); err != nil {
		return err
	}
	a.Talk("The files name no broker. Give the client the address of the mTLS listener, as bootstrap.servers or with -b.")
	return nil
}
