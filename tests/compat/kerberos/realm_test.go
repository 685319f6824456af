//go:build rig

package kerberos_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/manual/pages"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	home, partner = "EXAMPLE.COM", "PARTNER.COM"
	// shortLife is the lifetime of the tickets that a test outlasts. After refusedAfter, the clock skew has passed too.
	shortLife    = 20 * time.Second
	refusedAfter = shortLife + 5*time.Minute + 5*time.Second
)

// realms is a KDC for the realms home and partner, whose users home trusts. Its directory has broker.keytab for
// kafka/localhost, alice.keytab, and bob.keytab for Bob of partner.
type realms struct {
	t       *testing.T
	dir     string
	address string
	env     []string // env makes a process use only this KDC.
	kdc     *rig.Process
}

func startRealms(t *testing.T) *realms {
	for _, program := range []string{"krb5kdc", "kdb5_util", "kadmin.local", "kinit", "kvno", "kcat"} {
		if _, err := exec.LookPath(program); err != nil {
			rig.Missing(t, "kerberos", err.Error())
		}
	}
	r := &realms{t: t, dir: rig.TempDir(t), address: fmt.Sprint("127.0.0.1:", rig.FreePort(t))}
	clients := []string{"[libdefaults]", "default_realm = " + home, "dns_lookup_kdc = false", "dns_lookup_realm = false",
		"dns_uri_lookup = false", "dns_canonicalize_hostname = false", "rdns = false", `qualify_shortname = ""`, "udp_preference_limit = 1",
		"[domain_realm]", "localhost = " + home, "[realms]"}
	server := []string{"[kdcdefaults]", "kdc_listen = " + r.address, "kdc_tcp_listen = " + r.address, "[logging]", "default = STDERR",
		"[realms]"}
	for _, name := range []string{home, partner} {
		clients = append(clients, name+" = {", "kdc = "+r.address, "}")
		server = append(server, name+" = {", "database_name = "+r.path(name), "key_stash_file = "+r.path(name+".stash"), "}")
	}
	r.env = []string{"KRB5_CONFIG=" + r.write("krb5.conf", clients), "KRB5_KDC_PROFILE=" + r.write("kdc.conf", server),
		"KRB5CCNAME=FILE:" + r.path("tickets")}
	for _, name := range []string{home, partner} {
		r.run("kdb5_util", "-r", name, "create", "-s", "-P", "master")
		r.admin(name, "addprinc -pw trust krbtgt/"+home+"@"+partner)
	}
	r.admin(home, "addprinc -randkey kafka/localhost", "ktadd -k broker.keytab kafka/localhost",
		"addprinc -randkey +requires_preauth alice", "ktadd -k alice.keytab alice")
	r.admin(partner, "addprinc -randkey Bob@"+partner, "ktadd -k bob.keytab Bob@"+partner)
	r.startKDC()
	return r
}

func (r *realms) startKDC() {
	r.kdc = sites.Run(r.t, rig.Command{Path: "krb5kdc", Args: []string{"-n", "-r", home, "-r", partner}, Env: r.env,
		Log: r.path("kdc.log")})
	sites.Await(r.t, "the KDC listens", func() error {
		conn, err := net.Dial("tcp", r.address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func (r *realms) path(name string) string { return filepath.Join(r.dir, name) }

func (r *realms) write(name string, lines []string) (path string) {
	check(r.t, os.WriteFile(r.path(name), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	return r.path(name)
}

// try runs a program in the realms' directory, and returns its output.
func (r *realms) try(program string, args ...string) (string, error) {
	cmd := exec.CommandContext(r.t.Context(), program, args...)
	cmd.Dir, cmd.Env = r.dir, append([]string{"HOME=" + r.dir}, r.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (r *realms) run(program string, args ...string) string {
	r.t.Helper()
	out, err := r.try(program, args...)
	if err != nil {
		r.t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return out
}

func (r *realms) admin(realm string, commands ...string) {
	r.t.Helper()
	for _, command := range commands {
		r.run("kadmin.local", append([]string{"-r", realm, "-p", "admin"}, strings.Fields(command)...)...)
	}
}

func (r *realms) jvm() []string {
	return append(slices.Clone(sites.Small), "-Djava.security.krb5.conf="+r.path("krb5.conf"))
}

// example is one of the manual's blocks of properties.
type example struct {
	page  string
	index int
}

var (
	brokerExample = example{"kerberos.md", 0}
	clientExample = example{"kerberos.md", 1}
	rulesExample  = example{"../reference/kerberos.md", 0}
	linkExample   = example{"../reference/kerberos.md", 1}
)

const plaintext, encrypted = "SASL_PLAINTEXT", "SASL_SSL"

// lines returns an example with this test's files and host, and the given security protocol.
func (r *realms) lines(e example, protocol string) []string {
	local := strings.NewReplacer("/etc/holdfast", r.dir, `"alice.keytab`, `"`+r.path("alice.keytab"), "a.example", "localhost",
		encrypted, protocol, strings.ToLower(encrypted), strings.ToLower(protocol))
	return strings.Split(strings.TrimSpace(local.Replace(pages.Blocks(r.t, e.page, "properties")[e.index])), "\n")
}

// addListener returns a broker's listeners with one more for Kerberos, and the address that this one advertises.
func addListener(t *testing.T, p rig.Place, protocol string) (listeners, advertised, address string) {
	port, prefix := rig.FreePort(t), "PLAINTEXT://"+p.Addr+","+protocol+"://"
	address = fmt.Sprint("localhost:", port)
	return fmt.Sprint(prefix, "127.0.0.1:", port), "advertised.listeners=" + prefix + address, address
}

// startBrokers starts a cluster in which only alice and the plaintext listener have permissions, and returns the
// addresses of its listeners with Kerberos.
func (r *realms) startBrokers(count int, protocol string, set ...string) (h sites.Holdfast, addresses []string) {
	h = sites.NewHoldfast(r.t, count)
	h.Confine(r.env...)
	for i, p := range h.Places {
		listeners, advertised, address := addListener(r.t, p, protocol)
		h.Places[i].Listeners, addresses = listeners, append(addresses, address)
		h.Places[i].Set = slices.Concat(set, r.lines(brokerExample, protocol), []string{advertised, "super.users=User:ANONYMOUS;User:alice",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	}
	h.Start()
	return h, addresses
}

// awaitLog waits until the process has logged the text `count` times.
func awaitLog(t *testing.T, p *rig.Process, text string, count int) {
	t.Helper()
	sites.Await(t, "the log says "+text, func() error {
		if strings.Count(p.Tail(1<<20), text) < count {
			return fmt.Errorf("it ends with:\n%s", p.Tail(3000))
		}
		return nil
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("want %q in:\n%s", want, got)
	}
}
