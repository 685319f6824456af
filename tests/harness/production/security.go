package production

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/rig"
)

// These files are in the cluster's directory.
const authorityFile, secretFile = "ca.pem", "broker.secret"

// createCredentials creates the certificates, the broker secret and the users' passwords. It returns the brokers'
// settings for them.
func (c *Cluster) createCredentials(hosts []string) []string {
	authority := certstest.New(c.t)
	issued := authority.IssueWith(c.t, pkix.Name{CommonName: "broker"}, 90*24*time.Hour, func(template *x509.Certificate) {
		for _, host := range hosts {
			template.IPAddresses = append(template.IPAddresses, net.ParseIP(host))
		}
	})
	c.writeFile(authorityFile, authority.PEM())
	trust := &tls.Config{RootCAs: authority.Pool()}
	c.Admin, c.App = User{"admin", rand.Text(), trust, c}, User{"app", rand.Text(), trust, c}
	// This process runs a single test, so no other test sees the change.
	http.DefaultTransport = adminTransport{c.Admin, &http.Transport{TLSClientConfig: trust.Clone()}}
	return []string{"broker.secret.file=" + c.writeFile(secretFile, strings.Repeat("5a", 32)),
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + c.writeFile("broker.pem", issued.KeyPEM(c.t)+issued.PEM())}
}

// adminTransport adds TLS and a login to plain HTTP requests, so that rig.Metric and the methods of cluster.Node
// can use the admin listeners.
type adminTransport struct {
	user User
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (a adminTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "http" {
		r = r.Clone(r.Context())
		r.URL.Scheme = "https"
		r.SetBasicAuth(a.user.Name, a.user.Password)
	}
	return a.next.RoundTrip(r)
}

func (c *Cluster) createUsers() {
	for _, n := range c.Nodes {
		must(c.t, rig.WaitReady(rig.Holdfast{}, n.Place, n.Process(), waitTimeout))
	}
	for _, u := range []User{c.Admin, c.App} {
		c.DoWithSecret("user", "create", u.Name, "--password-file", c.writeFile(u.Name+".password", u.Password))
		u.writeProperties()
	}
	c.DoWithSecret("acl", "grant", "admin", c.Admin.Name, "--yes")
	c.DoWithSecret("acl", "grant", "producer", c.App.Name, "--topic", "app-*", "--yes")
	c.DoWithSecret("acl", "grant", "consumer", c.App.Name, "--topic", "app-*", "--group", "app-*", "--yes")
	c.DoWithSecret("cluster", "config", "set", "security.mode=enforce")
}

// DoWithSecret runs a holdfast command on the host of broker 1, with the broker secret instead of a login, and returns
// all that it prints. It fails the test if the command fails.
func (c *Cluster) DoWithSecret(args ...string) string {
	c.t.Helper()
	out, err := c.TryWithSecret(rig.Binary(c.t), append(args, "-b", c.Node(1).Place.Addr)...)
	if err != nil {
		c.t.Fatalf("holdfast %s: %v\n%s\n%s", strings.Join(args, " "), err, out, c.Tails(1500))
	}
	return out
}

// TryWithSecret runs a command of any version on broker 1's host, with the broker secret, and returns all that it prints.
func (c *Cluster) TryWithSecret(binary string, args ...string) (string, error) {
	return c.TryWithSecretOn(1, binary, args...)
}

// TryWithSecretOn is like TryWithSecret, on the host of any broker.
func (c *Cluster) TryWithSecretOn(host kafka.BrokerID, binary string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	command := c.Host(host).Wrap(rig.Command{Path: binary, Args: args})
	cmd := exec.CommandContext(ctx, command.Path, command.Args...)
	cmd.Env = []string{"HOME=" + c.dir, "HOLDFAST_BROKER_SECRET_FILE=" + c.path(secretFile)}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c *Cluster) path(name string) string { return filepath.Join(c.dir, name) }

// writeFile writes a file into the cluster's directory, and returns its path.
func (c *Cluster) writeFile(name string, lines ...string) string {
	must(c.t, os.WriteFile(c.path(name), fmt.Appendln(nil, strings.Join(lines, "\n")), 0o600))
	return c.path(name)
}

// Authority returns the path of the PEM file that clients must trust.
func (c *Cluster) Authority() string { return c.path(authorityFile) }
