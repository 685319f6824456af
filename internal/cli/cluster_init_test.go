//go:build unix

package cli_test

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	ca "holdfast/internal/security/authority"
	"holdfast/internal/security/certs/certstest"
)

// clusterDir is a directory of `cluster init`.
type clusterDir struct {
	t    *testing.T
	path string
}

func initCluster(t *testing.T, args ...string) clusterDir {
	t.Helper()
	d := clusterDir{t, filepath.Join(t.TempDir(), "cluster")}
	d.hf("", append([]string{"cluster", "init"}, args...)...).want(t, 0)
	return d
}

func (d clusterDir) hf(input string, args ...string) result {
	d.t.Helper()
	return hf(d.t, input, append(args, "--dir", d.path)...)
}

func (d clusterDir) folder(host string) string { return filepath.Join(d.path, "hosts", host) }

func (d clusterDir) install(host, etc string) result {
	d.t.Helper()
	me, err := user.Current()
	if err != nil {
		d.t.Fatal(err)
	}
	return hf(d.t, "", "cluster", "install", d.folder(host), "--config-dir", etc, "--owner", me.Username)
}

// filesBelow returns the content of each file by its relative path.
func filesBelow(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		found[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func overwrite(t *testing.T, dir, name, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func wantMode(t *testing.T, dir, name string, want fs.FileMode) {
	t.Helper()
	info, err := os.Stat(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode().Perm() != want {
		t.Errorf("mode of %s = %v, want %v", name, info.Mode().Perm(), want)
	}
}

func TestClusterInit_KeepsEachSecretInItsPlace(t *testing.T) {
	d := initCluster(t, "a.example=east", "B.example=west")
	all := filesBelow(t, d.path)
	keyOf := func(name string) string { return strings.Split(all[name], "\n")[2] }
	for secret, places := range map[string][]string{
		keyOf("ca.key"):                                         {"ca.key"},
		keyOf("hosts/a.example/broker.pem"):                     {"hosts/a.example/broker.pem"},
		strings.TrimSpace(all["admin/root.password"]):           {"admin/root."},
		strings.TrimSpace(all["hosts/a.example/broker.secret"]): {"hosts/a.example/broker.secret", "hosts/b.example/broker.secret"},
	} {
		for name, content := range all {
			want := slices.ContainsFunc(places, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
			if got := strings.Contains(content, secret); got != want {
				t.Errorf("%s contains the secret of %v: %v, want %v", name, places, got, want)
			}
		}
	}
	for name := range all {
		wantMode(t, d.path, name, 0o600)
	}
	if settings := all["hosts/b.example/server.properties"]; !strings.Contains(settings, "node.id=2\nbroker.rack=west\n") {
		t.Errorf("the second host lacks its id or its rack:\n%s", settings)
	}
	d.hf("", "cluster", "init", "c.example").want(t, 1, "exists")
	d.hf("", "cert", "ca").want(t, 1, "exists")
	if !maps.Equal(filesBelow(t, d.path), all) {
		t.Error("a refused command has changed the directory")
	}
}

func TestClusterInit_RefusesBadHosts(t *testing.T) {
	d := clusterDir{t, filepath.Join(t.TempDir(), "cluster")}
	for hosts, says := range map[string]string{
		"a:9093": "without a port", "../a": "expected the host name", "0.0.0.0": "expected the host name", "a,b": "expected the host name",
		"a A": "already broker 1", "a=east b": "for all hosts or for none", "a=": "expected a rack", "a=x\nnode.id=7": "expected a rack",
	} {
		d.hf("", append([]string{"cluster", "init"}, strings.Split(hosts, " ")...)...).want(t, 2, says)
	}
	d.hf("", "cluster", "init", "a", "--ca", filepath.Join(d.path, "missing")).want(t, 1, "read the CA's certificate")
	if _, err := os.Stat(d.path); err == nil {
		t.Error("a refused command has left a directory")
	}
}

// These hosts need no DNS. Only the first is this machine.
const hostA, hostB = "127.0.0.1", "192.0.2.77"

func TestClusterInstall_SaysWhoseFolderItWas(t *testing.T) {
	d := initCluster(t, hostA, hostB)
	d.install(hostA, t.TempDir()).want(t, 0, "installed for broker 1 at "+hostA).without(t, "warning")
	d.install(hostB, t.TempDir()).want(t, 0, "installed for broker 2 at "+hostB, hostB+" does not resolve to an address of this machine",
		"move its data directory away")
	d.install("missing", t.TempDir()).want(t, 1, "no such file or directory").without(t, "ca.pem")
}

func TestCreateAdmin_SaysWhatToCheck(t *testing.T) {
	d, etc := initCluster(t, hostA), t.TempDir()
	create := func() result {
		return hf(t, "a-long-password", "cluster", "create-admin", "--password-stdin", "--config-dir", etc, "--wait", "0s")
	}
	create().want(t, 1, "server.properties does not exist")
	d.install(hostA, etc).want(t, 0)
	address := freeAddress()
	_, port, _ := strings.Cut(address, ":")
	overwrite(t, etc, "server.properties", strings.ReplaceAll(filesBelow(t, etc)["server.properties"], hostA+":9093", address))
	if said := create().want(t, 1, "port "+port+" is open").err; strings.Count(said, "its own folder") != 2 {
		t.Errorf("the wait and the error do not both name the usual causes: %s", said)
	}
}

// serveInstalled starts the broker that is installed in `etc`, with a new data directory, and with hostA's port replaced by a
// free one.
func serveInstalled(t *testing.T, etc string) {
	t.Helper()
	overwrite(t, etc, "server.properties", strings.ReplaceAll(filesBelow(t, etc)["server.properties"], hostA+":9093", freeAddress()))
	broker := program(t, "server", "--config", filepath.Join(etc, "server.properties"), "--data-dir", t.TempDir(),
		"--admin-listen", "none", "--set", "schema.registry.listen=")
	if err := broker.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = broker.Process.Kill(), broker.Wait() }) // Wait only reports the kill.
}

func TestCreateAdmin_CreatesTheClusterOfOneHost(t *testing.T) {
	t.Parallel()
	d, etc := initCluster(t, hostA), t.TempDir()
	d.install(hostA, etc).want(t, 0)
	serveInstalled(t, etc)
	create := []string{"cluster", "create-admin", "--password-stdin", "--config-dir", etc}
	hf(t, "a-long-password", create...).want(t, 0, "create a new, empty cluster", "root: created")
	hf(t, "a-long-password", create...).want(t, 1, "user root exists").without(t, "empty cluster")
}

func TestCreateAdmin_NamesTheMissingHost(t *testing.T) {
	t.Parallel()
	d, etc, missing := initCluster(t, hostA, hostB), t.TempDir(), freeAddress()
	d.install(hostA, etc).want(t, 0)
	overwrite(t, etc, "server.properties", strings.ReplaceAll(filesBelow(t, etc)["server.properties"], hostB+":9093", missing))
	serveInstalled(t, etc)
	await(t, "the wait and the error name "+missing, func() bool {
		got := hf(t, "a-long-password", "cluster", "create-admin", "--password-stdin", "--config-dir", etc, "--wait", "0s").want(t, 1)
		return strings.Count(got.err, "no answer from "+missing) == 2
	})
}

func TestClusterInit_OnlyASingleHostWaitsForCreateAdmin(t *testing.T) {
	const setting = "\nbootstrap.wait.if.alone=true\n"
	for hosts, want := range map[string]bool{"a.example": true, "a.example b.example": false} {
		settings := filesBelow(t, initCluster(t, strings.Fields(hosts)...).folder("a.example"))["server.properties"]
		if got := strings.Contains(settings, setting); got != want {
			t.Errorf("the settings for %s contain %q: %v, want %v", hosts, setting, got, want)
		}
	}
	dir := t.TempDir()
	overwrite(t, dir, "server.properties", "log.dirs=/var/lib/holdfast"+setting)
	hf(t, "", "config", "check", filepath.Join(dir, "server.properties")).want(t, 10, "without bootstrap")
}

func TestClusterAddHost_PrintsTheBootstrapOfASingleHost(t *testing.T) {
	add := func(d clusterDir, host string) result {
		return d.hf(strings.Repeat("5a", 32), "cluster", "add-host", "--secret-file", "-", host)
	}
	const two = "bootstrap=a.example:9093,b.example:9093"
	d := initCluster(t, "a.example")
	add(d, "b.example").want(t, 0, "bootstrap of a.example", two+"\n", "client files")
	add(d, "c.example").want(t, 0, two+",c.example:9093\n")
	settings := filesBelow(t, d.folder("a.example"))["server.properties"]
	overwrite(t, d.folder("a.example"), "server.properties", strings.Replace(settings, "bootstrap=a.example:9093", two, 1))
	add(d, "d.example").want(t, 0).without(t, "bootstrap")

	d = initCluster(t, "a.example")
	if err := os.RemoveAll(d.folder("a.example")); err != nil {
		t.Fatal(err)
	}
	add(d, "b.example").want(t, 0, two+"\n")
}

func TestClusterInit_WantsTheRootOfACompanyCA(t *testing.T) {
	root := certstest.New(t)
	policy := root.Intermediate(t, "policy", time.Hour)
	issuing := policy.Intermediate(t, "issuing", time.Hour)
	other := certstest.New(t).Intermediate(t, "other", time.Hour)
	for name, x := range map[string]struct{ file, missing string }{
		"an intermediate alone":    {issuing.PEM(), "CN=policy"},
		"no root":                  {issuing.PEM() + policy.PEM(), "CN=Test authority"},
		"a gap":                    {issuing.PEM() + root.PEM(), "CN=policy"},
		"another root of its name": {policy.PEM() + certstest.New(t).PEM(), "CN=Test authority"},
		"the whole chain":          {issuing.PEM() + policy.PEM() + root.PEM(), ""},
		"the root first":           {root.PEM() + policy.PEM(), ""},
		"a cross-signed root":      {root.PEM() + root.Renewed(t, other, time.Hour).PEM(), ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			overwrite(t, dir, "company.pem", x.file)
			got := clusterDir{t, filepath.Join(dir, "cluster")}.hf("", "cluster", "init", hostA, "--ca", filepath.Join(dir, "company.pem"))
			if x.missing == "" {
				got.want(t, 0)
			} else {
				got.want(t, 1, `not its issuer "`+x.missing+`"`, "up to the root")
			}
		})
	}
}

func TestCert_SaysThatTheCAEnds(t *testing.T) {
	d, etc := initCluster(t, hostA, hostB), t.TempDir()
	d.hf("", "cert", "broker").want(t, 0).without(t, "warning")
	old, err := ca.Create("old", time.Now().AddDate(-10, 0, 10))
	if err != nil {
		t.Fatal(err)
	}
	overwrite(t, d.path, "ca.pem", old.Certificate)
	overwrite(t, d.path, "ca.key", old.Key)
	warning := `the CA "CN=old" expires on ` + old.Expires.UTC().Format(time.DateOnly)
	if said := d.hf("", "cert", "broker").want(t, 0, "Replace the CA").err; strings.Count(said, warning) != 1 {
		t.Errorf("the renewal says %q, want %q once", said, warning)
	}
	d.install(hostA, etc).want(t, 0, "broker.pem: installed", warning)
	d.hf("", "cert", "client", "billing").want(t, 0, warning)
	d.hf(strings.Repeat("5a", 32), "cluster", "add-host", "--secret-file", "-", "c.example").want(t, 0, warning)

	// While clients trust both CAs, only the one that issues counts.
	next, err := ca.Create("next", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	overwrite(t, d.path, "ca.key", next.Key)
	overwrite(t, d.path, "ca.pem", next.Certificate+old.Certificate)
	overwrite(t, etc, "ca.pem", next.Certificate+old.Certificate)
	d.hf("", "cert", "broker").want(t, 0).without(t, "warning")
	d.install(hostA, etc).want(t, 0, "broker.pem: installed").without(t, "warning")
}

func TestCertBroker_WarnsOfAnUnlistedHost(t *testing.T) {
	d := initCluster(t, "a.example")
	d.hf("", "cert", "broker", "a.exmaple").want(t, 0, "hosts.json does not list a.exmaple")
	d.hf("", "cert", "broker", "A.example").want(t, 0).without(t, "warning")
}

func TestClusterInit_ExplainsMistakesWithACompanyCA(t *testing.T) {
	other, refused := initCluster(t, hostA), clusterDir{t, filepath.Join(t.TempDir(), "cluster")}
	refused.hf("", "cluster", "init", hostA, "--ca", filepath.Join(other.folder(hostA), "broker.pem")).want(t, 1, "is not that of a CA")
	refused.hf("", "cluster", "init", hostA, "--ca", filepath.Join(other.path, "ca.key")).want(t, 1, "no certificate").without(t, "ssl.")

	company, downloads := certstest.New(t), t.TempDir()
	overwrite(t, downloads, "company.pem", company.PEM())
	d := initCluster(t, "localhost", "--ca", filepath.Join(downloads, "company.pem"))
	own := company.Intermediate(t, "issuing", time.Hour).Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	overwrite(t, d.folder("localhost"), "broker.pem", own.KeyPEM(t)+own.PEM())
	d.install("localhost", t.TempDir()).want(t, 1, "intermediate")
	d.hf("", "cert", "broker").want(t, 1, "the CA's owner").without(t, "back")
	overwrite(t, d.path, "ca.key", certstest.Text("ENCRYPTED PRIVATE KEY", []byte("key")))
	d.hf("", "cert", "broker").want(t, 1, "ca.key is encrypted", "openssl pkey")
}

func TestClusterInstall_ReplacesOnlyTheKeystore(t *testing.T) {
	d, etc := initCluster(t, hostA, hostB), t.TempDir()
	d.install(hostA, etc).want(t, 0, "server.properties: installed")
	modes := map[string]fs.FileMode{"broker.pem": 0o600, "broker.secret": 0o600, "ca.pem": 0o644, "server.properties": 0o644}
	for name, mode := range modes {
		wantMode(t, etc, name, mode)
	}
	hf(t, "", "config", "check", filepath.Join(etc, "server.properties")).want(t, 0)
	overwrite(t, etc, "broker.secret", strings.Repeat("5a", 32))
	overwrite(t, etc, "server.properties", filesBelow(t, etc)["server.properties"]+"log.retention.hours=1\n")
	want := filesBelow(t, etc)

	d.install(hostB, etc).want(t, 1, "is for broker 1 at "+hostA, "is for broker 2 at "+hostB)
	initCluster(t, hostA).install(hostA, etc).want(t, 1, "would refuse")
	overwrite(t, d.folder(hostA), "broker.pem", filesBelow(t, d.folder(hostB))["broker.pem"])
	d.install(hostA, etc).want(t, 1, "is not for "+hostA+":9093")
	if !maps.Equal(filesBelow(t, etc), want) {
		t.Error("a refused installation has changed files")
	}

	renewed := d.hf("", "cert", "broker").want(t, 0, hostA, hostB)
	expiry := regexp.MustCompile(`certificate valid until \S+`).FindString(renewed.out)
	d.install(hostA, etc).want(t, 0, "broker.pem: installed, "+expiry, "broker.secret: kept, and differs")
	d.install(hostA, etc).want(t, 0, "broker.pem: unchanged, "+expiry)
	want["broker.pem"] = filesBelow(t, d.folder(hostA))["broker.pem"]
	if got := filesBelow(t, etc); !maps.Equal(got, want) {
		t.Errorf("files after a renewal = %v, want %v", got, want)
	}
}

func TestClusterAddHost(t *testing.T) {
	d, rotated := initCluster(t, "a.example", "b.example"), strings.Repeat("5a", 32)+"\n"
	if err := os.RemoveAll(d.folder("b.example")); err != nil {
		t.Fatal(err)
	}
	add := func(secret string, args ...string) result {
		return d.hf(secret, append([]string{"cluster", "add-host", "--secret-file", "-"}, args...)...)
	}
	d.hf("", "cluster", "add-host", "c.example").want(t, 2, "--secret-file is missing")
	add("", "c.example").want(t, 1, "hexadecimal")
	add(rotated, "b.example").want(t, 2, "already broker 2", "/etc/holdfast/broker.secret")
	add(rotated, "c.example", "--id", "2").want(t, 2, "--id 2")
	add(rotated, "c.example").want(t, 0, "broker 3", "copy your own settings")
	add(rotated, "d.example", "--id", "7").want(t, 0, "broker 7")
	add(rotated, "e.example").want(t, 0, "broker 8")
	got := filesBelow(t, d.folder("c.example"))
	const bootstrap = "bootstrap=a.example:9093,b.example:9093,c.example:9093\n"
	if got["broker.secret"] != rotated || !strings.Contains(got["server.properties"], bootstrap) {
		t.Errorf("the added host lacks the current secret or the existing brokers: %v", got)
	}
}

func TestCertBroker_ARenewalKeepsAliases(t *testing.T) {
	d := initCluster(t, "a.example")
	d.hf("", "cert", "broker", "a.example", "--alias", "10.0.0.1").want(t, 0)
	d.hf("", "cert", "broker").want(t, 0)
	keystore := filepath.Join(d.folder("a.example"), "broker.pem")
	pair, err := tls.LoadX509KeyPair(keystore, keystore)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(pair.Leaf.VerifyHostname("a.example"), pair.Leaf.VerifyHostname("10.0.0.1")); err != nil {
		t.Error(err)
	}
	d.hf("", "cert", "client", "../root").want(t, 2, "expected a user name")
}

func TestCertClient_SaysThatTheFilesNameNoBroker(t *testing.T) {
	initCluster(t, "a.example").hf("", "cert", "client", "billing").want(t, 0, "bootstrap.servers")
}

func TestClusterInit_CompanyCA(t *testing.T) {
	company, downloads, etc := certstest.New(t), t.TempDir(), t.TempDir()
	overwrite(t, downloads, "company.pem", company.PEM())
	d := initCluster(t, "localhost", "--ca", filepath.Join(downloads, "company.pem"))
	d.install("localhost", etc).want(t, 1, "has no broker.pem")
	d.hf("", "cert", "broker").want(t, 1, "the CA's key is missing")
	own := company.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	overwrite(t, d.folder("localhost"), "broker.pem", own.KeyPEM(t)+own.PEM())
	d.install("localhost", etc).want(t, 0, "broker.pem: installed")
	if got := filesBelow(t, d.path)["admin/ca.pem"]; got != company.PEM() {
		t.Errorf("the CA of the clients = %s, want the company's", got)
	}
}

func TestProfileCreate_TakesTheBrokersOfAFileUnlessNamed(t *testing.T) {
	file := filepath.Join(initCluster(t, "a.example", "b.example").path, "admin", "root.properties")
	for want, flags := range map[string][]string{"a.example:9093,b.example:9093": nil, "c.example:9093": {"-b", "c.example:9093"}} {
		c := newCall("")
		c.env = []string{"HOLDFAST_CONFIG=" + filepath.Join(t.TempDir(), "config.yaml")}
		c.run(t, append([]string{"profile", "create", "prod", "-F", file}, flags...)...)
		c.run(t, "profile", "show")
		if got := c.out.String(); !strings.Contains(got, "Brokers:  "+want+"\n") || strings.Contains(got, "bootstrap.servers") {
			t.Errorf("profile = %s%s, want only the brokers %s", got, c.err, want)
		}
	}
}
