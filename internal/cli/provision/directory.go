package provision

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
	"holdfast/internal/config"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/authority"
	"holdfast/internal/security/certs"
	"holdfast/internal/security/clientfile"
)

// These files are in a host's folder, and under the same names in the broker's configuration directory.
const (
	settingsFile = "server.properties"
	secretFile   = "broker.secret"
	keystoreFile = "broker.pem"
	caFile       = "ca.pem"
)

// These files are at the top of the cluster directory, beside caFile.
const (
	caKeyFile = "ca.key"
	// hostsFile lists every host that was ever added, so that an id stays used after its folder is deleted.
	hostsFile = "hosts.json"
)

// fileMax limits the size of each file that this package reads.
const fileMax = 1 << 20

func readFile(name string) ([]byte, error) { return vfs.ReadFile(vfs.OS{}, name, fileMax) }

// files maps the names of files to their contents.
type files map[string][]byte

// writeTo writes the files with mode 0600, and creates the folder if necessary.
func (f files) writeTo(folder string) error {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if err := connect.ReplacePrivate(filepath.Join(folder, name), f[name]); err != nil {
			return err
		}
	}
	return nil
}

// directory is the cluster directory, which stays on the operator's machine. It holds the CA, and a folder for each host
// and each client.
type directory struct{ path string }

func (d *directory) flag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&d.path, "dir", "holdfast-cluster", "the cluster directory")
}

func (d *directory) file(name string) string       { return filepath.Join(d.path, name) }
func (d *directory) hostFolder(name string) string { return filepath.Join(d.path, "hosts", name) }

// create makes the directory, and calls `fill`. It removes the directory again if that fails.
func (d *directory) create(fill func() error) error {
	err := os.Mkdir(d.path, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return failure.WithFix(fmt.Errorf("%s exists, and may hold a cluster's keys", d.path),
			"For another cluster, name a new directory with --dir. `holdfast cluster add-host` adds a host.")
	}
	if err != nil {
		return err
	}
	if err := fill(); err != nil {
		return errors.Join(err, os.RemoveAll(d.path))
	}
	return nil
}

func (d *directory) createCA(now time.Time) error {
	// The time in the name tells the CAs of several clusters apart.
	pair, err := authority.Create("Holdfast CA "+now.UTC().Format(time.DateTime), now)
	if err != nil {
		return err
	}
	return files{caFile: []byte(pair.Certificate), caKeyFile: []byte(pair.Key)}.writeTo(d.path)
}

// readCA returns the certificates in a truststore. A private key in the same file is left out.
func readCA(name string) ([]*x509.Certificate, error) {
	all, err := certs.ReadTruststore(vfs.OS{}, config.Truststore{Location: name})
	if err != nil {
		// The outer error names a broker's setting, which is not involved here.
		return nil, fmt.Errorf("read the CA's certificate from %s: %w", name, cmp.Or(errors.Unwrap(err), err))
	}
	for _, c := range all {
		// Certificates before version 3 cannot say whether they are a CA's.
		if !c.IsCA && c.Version >= 3 {
			return nil, fmt.Errorf("the certificate %q in %s is not that of a CA: use the certificate of its issuer", c.Subject, name)
		}
	}
	return all, nil
}

// ca returns the certificate of the cluster's CA as PEM.
func (d *directory) ca() (string, error) {
	ca, err := readCA(d.file(caFile))
	if err != nil {
		return "", failure.WithFix(err, "Name the directory that `cluster init` or `cert ca` wrote with --dir.")
	}
	return authority.PEM(ca), nil
}

// errNoCAKey means that the cluster uses a company's CA, or that the operator keeps the key elsewhere.
var errNoCAKey = errors.New("the CA's key is missing")

// issuer returns the CA that issues certificates, and its own certificate as PEM.
func (d *directory) issuer() (*authority.Authority, string, error) {
	ca, err := d.ca()
	if err != nil {
		return nil, "", err
	}
	key, err := readFile(d.file(caKeyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ca, failure.WithFix(errNoCAKey,
			"Get the certificate from the CA's owner. If you have the key, save it as %s.\nIf it is lost, you need a new CA. %s",
			d.file(caKeyFile), sayReplaceCA)
	}
	if err != nil {
		return nil, "", err
	}
	if bytes.Contains(key, []byte("ENCRYPTED")) {
		return nil, "", failure.WithFix(fmt.Errorf("%s is encrypted", d.file(caKeyFile)),
			"Replace it with the output of `openssl pkey -in FILE`, or move it away and get the certificate from the CA's owner.")
	}
	issuer, err := authority.Load(authority.Pair{Certificate: ca, Key: string(key)})
	if err != nil {
		return nil, "", fmt.Errorf("read the CA from %s and %s: %w", d.file(caFile), d.file(caKeyFile), err)
	}
	return issuer, ca, nil
}

func (d *directory) hosts() (all []host, err error) {
	text, err := readFile(d.file(hostsFile))
	if err != nil {
		return nil, fmt.Errorf("read the hosts that `cluster init` has listed: %w", err)
	}
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, fmt.Errorf("read %s: %w", d.file(hostsFile), err)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s lists no host", d.file(hostsFile))
	}
	for _, h := range all {
		if _, err := parseName(h.Name); err != nil {
			return nil, fmt.Errorf("read %s: %w", d.file(hostsFile), err)
		}
	}
	return all, nil
}

func (d *directory) saveHosts(all []host) error {
	text, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	return files{hostsFile: append(text, '\n')}.writeTo(d.path)
}

// clientFiles returns the content of a client's folder.
func clientFiles(l clientfile.Login) (files, error) {
	librdkafka, err := l.Librdkafka()
	if err != nil {
		return nil, err
	}
	keystore := l.User + ".keystore.pem"
	f := files{
		caFile:                      []byte(l.CA),
		l.User + ".properties":      l.Java(),
		l.User + ".librdkafka.json": librdkafka,
		l.User + ".kcat.conf":       l.Kcat(caFile, keystore),
	}
	if l.Password == "" {
		f[keystore] = l.Certificate.Keystore()
	} else {
		f[l.User+".password"] = []byte(l.Password + "\n")
	}
	return f, nil
}
