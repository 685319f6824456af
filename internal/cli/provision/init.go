package provision

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/security"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/env"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/authority"
	"holdfast/internal/security/certs"
	"holdfast/internal/security/clientfile"
)

// administrator is the name of a new cluster's first user.
const administrator = "root"

const initLong = `The cluster uses TLS, passwords (SCRAM) and ACLs from its first start, and serves the console and the
schema registry. The command contacts nobody. It creates the cluster directory with these files:

  ca.pem, ca.key  the certificate authority (CA), which lasts ten years; the key stays here
  hosts/HOST/     a broker's settings, key, certificate and secret, for "cluster install"
  admin/          the password and the client files of the user root, for "cluster create-admin"
  hosts.json      the hosts and their ids, for "cluster add-host" and "cert broker"`

func (a *app) initCommand() *cobra.Command {
	var d directory
	var companyCA string
	cmd := &cobra.Command{Use: "init HOST[=RACK]...", Short: "Write all files of a new secured cluster", Long: initLong,
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster init a.example b.example c.example\n" +
			"  holdfast cluster init a.example=zone-a b.example=zone-b c.example=zone-c",
		RunE: command.Run(func(_ *cobra.Command, args []string) (err error) {
			var all []host
			for _, argument := range args {
				all, err = withHost(all, argument)
				if err != nil {
					return err
				}
			}
			return d.create(func() error { return a.writeCluster(&d, all, companyCA) })
		})}
	d.flag(cmd)
	cmd.Flags().StringVar(&companyCA, "ca", "", "file with the chain of your own CA, which then issues the brokers' certificates")
	return cmd
}

func (a *app) writeCluster(d *directory, all []host, companyCA string) error {
	if err := a.writeCA(d, companyCA); err != nil {
		return err
	}
	secret := auth.NewSecret(env.NewReal().Rand)
	for _, h := range all {
		if err := a.writeHost(d, h, all, secret); err != nil {
			return err
		}
	}
	if err := a.writeAdministrator(d, all); err != nil {
		return err
	}
	if err := d.saveHosts(all); err != nil {
		return err
	}
	a.Talk("Keep %s safe: whoever has it can administer the cluster.", d.path)
	a.Talk("Copy each host's folder to that host, and run `holdfast cluster install FOLDER --start` there.")
	return nil
}

func (a *app) writeCA(d *directory, companyCA string) error {
	if companyCA == "" {
		return d.createCA(a.Streams.Clock.Now())
	}
	ca, err := readCA(companyCA)
	if err != nil {
		return err
	}
	if last := certs.WithoutRoot(ca); last != nil {
		return failure.WithFix(fmt.Errorf("%s has the intermediate CA %q, but not its issuer %q", companyCA, last.Subject, last.Issuer),
			"Clients that use OpenSSL, such as librdkafka and Node.js, trust only a chain that ends in a self-signed root.\n"+
				"Append the missing certificates, up to the root, to the file.")
	}
	return files{caFile: []byte(authority.PEM(ca))}.writeTo(d.path)
}

// writeHost writes the folder of `h`. Without the CA's key, it leaves the keystore to the operator.
func (a *app) writeHost(d *directory, h host, all []host, secret auth.Secret) error {
	issuer, ca, err := d.issuer()
	if err != nil && !errors.Is(err, errNoCAKey) {
		return err
	}
	f := files{settingsFile: h.settings(all), secretFile: []byte(secret.Text()), caFile: []byte(ca)}
	remark := "; save its key and certificate chain there as " + keystoreFile
	if issuer != nil {
		a.warnOfEndingCA(issuer.Ending(a.Streams.Clock.Now()))
		pair, err := issuer.IssueBroker([]string{h.Name}, a.Streams.Clock.Now())
		if err != nil {
			return err
		}
		f[keystoreFile] = pair.Keystore()
		remark = ", " + validUntil(pair.Expires)
	}
	if err := f.writeTo(d.hostFolder(h.Name)); err != nil {
		return err
	}
	return a.report(d.hostFolder(h.Name), fmt.Sprint("broker ", h.ID, remark))
}

func (a *app) writeAdministrator(d *directory, all []host) error {
	ca, err := d.ca()
	if err != nil {
		return err
	}
	password, _, err := a.Password(security.PasswordSource{})
	if err != nil {
		return err
	}
	f, err := clientFiles(clientfile.Login{Brokers: addresses(all), CA: ca, User: administrator, Password: password})
	if err != nil {
		return err
	}
	folder := filepath.Join(d.path, "admin")
	if err := f.writeTo(folder); err != nil {
		return err
	}
	return a.report(folder, "password and client files of the user "+administrator)
}

// report prints one line about a file or a folder.
func (a *app) report(path, text string) error {
	_, err := fmt.Fprintf(a.Streams.Out, "%s: %s\n", path, text)
	return err
}

const addHostLong = `The host gets the next id that the cluster directory has not used, and all hosts in its bootstrap
setting. The command contacts nobody, so it needs a copy of a broker's current secret, and knows no
settings or brokers that you have added by hand.`

func (a *app) addHostCommand() *cobra.Command {
	var d directory
	var secretCopy string
	var id int32
	cmd := &cobra.Command{Use: "add-host HOST[=RACK]", Short: "Write the folder of another broker", Long: addHostLong,
		Args: command.ArgRange(1, 1), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  ssh root@a.example cat /etc/holdfast/broker.secret | holdfast cluster add-host d.example --secret-file -",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			existing, err := d.hosts()
			if err != nil {
				return err
			}
			if err := d.checkUnlisted(existing, args[0]); err != nil {
				return err
			}
			all, err := withHost(existing, args[0])
			if err != nil {
				return err
			}
			added := &all[len(existing)]
			if cmd.Flags().Changed("id") {
				added.ID = id
			}
			if added.ID < 0 || slices.ContainsFunc(existing, func(h host) bool { return h.ID == added.ID }) {
				return failure.Usagef("--id %d: expected an id of 0 or more that %s does not list", added.ID, d.file(hostsFile))
			}
			secret, err := a.readSecret(secretCopy)
			if err != nil {
				return err
			}
			if err := a.writeHost(&d, *added, all, secret); err != nil {
				return err
			}
			a.Talk("Before you install the folder, copy your own settings into its %s, above all any other listeners.", settingsFile)
			if first := existing[0]; d.namesOnlyItself(first, len(existing) == 1) {
				a.Talk("The bootstrap of %s names only itself, so that broker could not rejoin with an empty disk. Once the new broker\n"+
					"runs, change this line in %s and in the host's %s/%s, and restart it:\n  bootstrap=%s",
					first.Name, filepath.Join(d.hostFolder(first.Name), settingsFile), configDir, settingsFile,
					strings.Join(addresses(all), ","))
				a.Talk("Put the same list into the client files in %s and into your profile, or they fail while %s is down.",
					filepath.Join(d.path, "admin"), first.Name)
			}
			return d.saveHosts(all)
		})}
	d.flag(cmd)
	cmd.Flags().StringVar(&secretCopy, "secret-file", "", "a copy of a running broker's secret; - reads standard input")
	cmd.Flags().Int32Var(&id, "id", 0, "the broker's id, if the next one belongs to a broker that was added by hand")
	return cmd
}

// namesOnlyItself reports whether the bootstrap setting in a host's folder has only the host's own address. It returns
// `otherwise` if the folder's settings cannot be read.
func (d *directory) namesOnlyItself(h host, otherwise bool) bool {
	folder := d.hostFolder(h.Name)
	text, err := readFile(filepath.Join(folder, settingsFile))
	if err != nil {
		return otherwise
	}
	settings, err := parseSettings(text, folder)
	if err != nil {
		return otherwise
	}
	return slices.Contains(advertised(settings), settings["bootstrap"])
}

// checkUnlisted refuses to add a host again. A new folder would not help, because `cluster install` never replaces a secret.
func (d *directory) checkUnlisted(all []host, argument string) error {
	name, _, _ := strings.Cut(argument, "=")
	for _, h := range all {
		if strings.EqualFold(h.Name, name) {
			return failure.Usagef("%s is already broker %d of this cluster. To correct its secret, copy a running broker's %s/%s\n"+
				"into %s and, if that folder is installed, over the same file on the host. Then restart its broker",
				h.Name, h.ID, configDir, secretFile, d.hostFolder(h.Name))
		}
	}
	return nil
}

func (a *app) readSecret(name string) (auth.Secret, error) {
	if name == "" {
		return auth.Secret{}, failure.Usagef(
			"--secret-file is missing: the secret may have been rotated, so copy %s/%s from a running broker", configDir, secretFile)
	}
	text, err := a.Streams.ReadInput(name, fileMax)
	if err != nil {
		return auth.Secret{}, fmt.Errorf("read the broker secret: %w", err)
	}
	secret, err := auth.ParseSecret(string(text))
	if err != nil {
		return auth.Secret{}, fmt.Errorf("--secret-file %s: %w", name, err)
	}
	return secret, nil
}
