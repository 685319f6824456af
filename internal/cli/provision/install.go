package provision

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/locks"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/certs"
)

const installLong = `Run this as root on the host, with its folder from "cluster init", "cluster add-host" or "cert broker".

A new host gets all files. A host that has settings gets only the key and the certificate, which a
running broker loads within five seconds. Its settings, id, secret and CA are never replaced.

Nothing is installed unless the certificate is valid now, for the advertised host and under the host's CA.`

func (a *app) installCommand() *cobra.Command {
	var to, owner string
	var start bool
	cmd := &cobra.Command{Use: "install FOLDER", Short: "Install a host's folder, or its renewed certificate", Long: installLong,
		Args: command.ArgRange(1, 1), Example: "  holdfast cluster install a.example --start",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if err := locks.UnixOnly("a broker"); err != nil {
				return err
			}
			if err := a.install(cmd.Context(), args[0], to, owner); err != nil || !start {
				return err
			}
			return a.startService(cmd.Context())
		})}
	cmd.Flags().StringVar(&to, "config-dir", configDir, "the broker's configuration directory")
	cmd.Flags().StringVar(&owner, "owner", "holdfast", "the name or the uid of the system user who runs the broker")
	cmd.Flags().BoolVar(&start, "start", false, "also enable and start the systemd service")
	return cmd
}

func (a *app) install(ctx context.Context, folder, to, ownerName string) error {
	owner, err := lookUpAccount(ctx, ownerName)
	if err != nil {
		return failure.WithFix(err, "Install the package first, or give the name or the uid of the broker's system user with --owner.")
	}
	to, err = filepath.Abs(to)
	if err != nil {
		return err
	}
	i := installation{folder: folder, to: to, sample: packageSettings}
	planned, err := i.plan(a.Streams.Clock.Now())
	if err != nil {
		return err
	}
	// The settings come last, because they mark a host as installed. An interrupted installation can then be repeated.
	for _, name := range []string{secretFile, caFile, keystoreFile, settingsFile} {
		result := "kept"
		if content, isPlanned := planned[name]; isPlanned {
			if err := installFile(filepath.Join(to, name), content, owner); err != nil {
				return fmt.Errorf("install %s: %w", name, err)
			}
			result = "installed"
		} else if i.installed[name] == nil || i.offered[name] == nil {
			continue
		} else if !bytes.Equal(i.installed[name], i.offered[name]) {
			result = "kept, and differs from the folder's"
		}
		if name == keystoreFile {
			if bytes.Equal(i.installed[name], i.offered[name]) {
				result = "unchanged"
			}
			result += ", " + validUntil(i.expires)
		}
		if err := a.report(filepath.Join(to, name), result); err != nil {
			return err
		}
	}
	a.warnOfEndingCA(i.endingCA)
	if planned[settingsFile] == nil {
		return nil
	}
	return a.reportNewHost(ctx, to, planned[settingsFile])
}

// reportNewHost says which broker this machine has become. It only warns of a name that is not this machine's, because a
// host behind NAT does not have its advertised address.
func (a *app) reportNewHost(ctx context.Context, dir string, text []byte) error {
	settings, err := parseSettings(text, dir)
	if err != nil {
		return err
	}
	if err := a.report(dir, "installed for "+brokerOf(settings)); err != nil {
		return err
	}
	for _, address := range advertised(settings) {
		name, _, err := net.SplitHostPort(address)
		if err == nil && name != "" && !ops.IsHere(ctx, name) {
			a.Talk("warning: %s does not resolve to an address of this machine. Behind NAT, that is expected.\n"+
				"If the folder or the name is wrong, stop the broker, delete these four files, move its data directory away,\n"+
				"and install the right folder.", name)
		}
	}
	return nil
}

// brokerOf names the broker that has these settings.
func brokerOf(settings map[string]string) string {
	broker := "a broker without node.id"
	if id := settings["node.id"]; id != "" {
		broker = "broker " + id
	}
	if addresses := advertised(settings); len(addresses) > 0 {
		return broker + " at " + addresses[0]
	}
	return broker
}

// packageSettings are the settings in the sample file of the .deb and .rpm packages.
var packageSettings = map[string]string{
	"log.dirs": "/var/lib/holdfast", "listeners": "PLAINTEXT://127.0.0.1:9092", "admin.listen": "127.0.0.1:9644",
}

// installation decides which files of a host's folder go into the configuration directory.
type installation struct {
	folder, to         string
	sample             map[string]string // sample has the only settings that may be replaced.
	offered, installed files             // These are the files in `folder` and in `to`. plan reads them.
	expires            time.Time         // expires is when the offered certificate expires. plan reads it.
	endingCA           *x509.Certificate // endingCA is an issuer that does not outlast that certificate, or nil. plan finds it.
}

// plan returns the files to write, or the reason why none may be written.
func (i *installation) plan(now time.Time) (planned files, err error) {
	if err := i.read(); err != nil {
		return nil, err
	}
	offered, err := parseSettings(i.offered[settingsFile], i.folder)
	if err != nil {
		return nil, err
	}
	settings, err := parseSettings(i.installed[settingsFile], i.to)
	if err != nil {
		return nil, err
	}
	planned = files{keystoreFile: i.offered[keystoreFile]}
	if i.installed[caFile] == nil {
		planned[caFile] = i.offered[caFile]
	}
	if len(offered) == 0 || offered["node.id"] == settings["node.id"] && settings["node.id"] != "" {
		return planned, i.checkCertificate(settings, now)
	}
	if err := i.checkNewHost(settings, offered); err != nil {
		return nil, err
	}
	planned[settingsFile] = i.offered[settingsFile]
	if i.installed[secretFile] == nil {
		if i.offered[secretFile] == nil {
			return nil, fmt.Errorf("%s has no %s: copy that of a running broker there", i.folder, secretFile)
		}
		planned[secretFile] = i.offered[secretFile]
	}
	return planned, i.checkCertificate(offered, now)
}

func (i *installation) read() (err error) {
	if _, err := os.Stat(i.folder); err != nil {
		return failure.WithFix(err, "Copy hosts/HOST from the cluster directory to this machine, and name the copy.")
	}
	i.offered, err = readFolder(i.folder)
	if err != nil {
		return err
	}
	if i.offered[caFile] == nil {
		return fmt.Errorf("%s is not a host's folder, because it has no %s: copy hosts/HOST from the cluster directory", i.folder, caFile)
	}
	if i.offered[keystoreFile] == nil {
		return failure.WithFix(fmt.Errorf("%s has no %s", i.folder, keystoreFile),
			"Name a host's folder. With your own CA, first save the host's key and certificate chain in that file.")
	}
	if text := i.offered[settingsFile]; text != nil {
		escaped := strings.ReplaceAll(i.to, `\`, `\\`)
		i.offered[settingsFile] = bytes.ReplaceAll(text, []byte("="+configDir+"/"), []byte("="+escaped+"/"))
	}
	i.installed, err = readFolder(i.to)
	return err
}

// readFolder returns those of a host's files that exist in `folder`.
func readFolder(folder string) (files, error) {
	found := files{}
	for _, name := range []string{settingsFile, secretFile, keystoreFile, caFile} {
		content, err := readFile(filepath.Join(folder, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found[name] = append([]byte{}, content...) // An empty file is not nil.
	}
	return found, nil
}

func parseSettings(text []byte, folder string) (map[string]string, error) {
	list, err := config.ParseProperties(text)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", filepath.Join(folder, settingsFile), err)
	}
	settings := map[string]string{}
	for _, s := range list {
		settings[s.Key] = strings.TrimSpace(s.Value)
	}
	return settings, nil
}

// checkNewHost returns an error unless the host has no settings, or the package's sample with which no broker has run.
func (i *installation) checkNewHost(settings, offered map[string]string) error {
	if len(settings) == 0 {
		return nil
	}
	file := filepath.Join(i.to, settingsFile)
	if !maps.Equal(settings, i.sample) {
		err := fmt.Errorf("%s is for %s, but the folder is for %s, so nothing was installed", file, brokerOf(settings), brokerOf(offered))
		return failure.WithFix(err,
			"Check that %s is this host's folder. If the host is to become a new broker, move its settings and data away.", i.folder)
	}
	dataDir := settings["log.dirs"]
	entries, err := os.ReadDir(dataDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return failure.WithFix(fmt.Errorf("%s is not empty, and may belong to another cluster, so nothing was installed", dataDir),
			"For a new broker, stop the service and move that data away. If the data is this broker's own, delete %s.", file)
	}
	return nil
}

// advertised returns the HOST:PORT of each listener in advertised.listeners.
func advertised(settings map[string]string) (list []string) {
	for listener := range strings.SplitSeq(settings["advertised.listeners"], ",") {
		if _, address, found := strings.Cut(strings.TrimSpace(listener), "://"); found {
			list = append(list, address)
		}
	}
	return list
}

// checkCertificate returns an error if clients would refuse the folder's certificate from a broker with these settings.
func (i *installation) checkCertificate(settings map[string]string, now time.Time) error {
	keystore := filepath.Join(i.folder, keystoreFile)
	pair, err := certs.ReadKeystore(vfs.OS{}, config.Keystore{Location: keystore}, certs.Use{As: x509.ExtKeyUsageServerAuth, Now: now})
	if err != nil {
		return err
	}
	i.expires = pair.Leaf.NotAfter
	ca := filepath.Join(i.folder, caFile)
	if i.installed[caFile] != nil {
		ca = filepath.Join(i.to, caFile)
	}
	roots, err := certs.ReadTruststore(vfs.OS{}, config.Truststore{Location: ca})
	if err != nil {
		return err
	}
	chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	if err != nil {
		return err
	}
	verified, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: certs.Pool(roots), Intermediates: certs.Pool(chain), CurrentTime: now})
	if err != nil {
		return failure.WithFix(fmt.Errorf("clients that trust %s would refuse %s, so nothing was installed: %w", ca, keystore, err),
			"Check that the certificate is from this cluster's CA, that any intermediate certificates of its chain follow it in\n"+
				"the file, and that the clock is right.")
	}
	if issuers := verified[0][1:]; len(issuers) > 0 {
		first := certs.FirstToExpire(issuers[0], slices.Concat(roots, chain))
		if !first.NotAfter.After(i.expires) {
			i.endingCA = first
		}
	}
	addresses := advertised(settings)
	isCovered := func(address string) bool {
		name, _, err := net.SplitHostPort(address)
		return err == nil && (name == "" || pair.Leaf.VerifyHostname(name) == nil)
	}
	if len(addresses) > 0 && !slices.ContainsFunc(addresses, isCovered) {
		return failure.WithFix(fmt.Errorf("%s is not for %s, so nothing was installed", keystore, strings.Join(addresses, " or ")),
			"Check that this is the host's own folder, and that the certificate has the host as a subject alternative name.")
	}
	return nil
}

// installFile replaces a file atomically and durably, so that a running broker never reads a partial file, or one with
// another owner. The secret and the key belong to `owner` alone. Everybody may read the other files.
func installFile(path string, content []byte, owner account) error {
	dir, name := filepath.Split(path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, name+"-*.new") // CreateTemp uses mode 0600.
	if err != nil {
		return err
	}
	if name == secretFile || name == keystoreFile {
		err = f.Chown(owner.uid, owner.gid)
	} else {
		err = f.Chmod(0o644)
	}
	if err == nil {
		_, err = f.Write(content)
	}
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return vfs.OS{}.SyncDir(dir)
}

// startService does not wait for the broker, which in a new cluster becomes ready only after all others have started.
func (a *app) startService(ctx context.Context) error {
	output, err := exec.CommandContext(ctx, "systemctl", "enable", "--now", "--no-block", "holdfast").CombinedOutput()
	if err != nil {
		return failure.WithFix(fmt.Errorf("the files are installed, but systemctl has failed: %w\n%s", err, bytes.TrimSpace(output)),
			"Without systemd, run `holdfast server --config FILE` as the broker's user, with the installed %s.", settingsFile)
	}
	a.Talk("The broker is starting. `journalctl -u holdfast` shows its log.")
	return nil
}
