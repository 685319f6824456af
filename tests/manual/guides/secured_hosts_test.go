//go:build rig

package guides_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
	"holdfast/tests/manual/pages"
)

// patience limits each wait of the tests of secured clusters, which assert no durations.
const patience = 3 * time.Minute

const hostA, hostB, hostC, hostD = "127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5"

var onLoopback = strings.NewReplacer("a.example", hostA, "b.example", hostB, "c.example", hostC, "d.example", hostD)

// operator runs the guides' commands for hosts that are loopback addresses. testdata/hosts.sh replaces ssh and scp.
type operator struct {
	t        *testing.T
	dir      string
	testdata string
	brokers  map[string]*rig.Process
}

// withOperator repeats the test in a network namespace, where the guides' ports are free, and calls `test` there.
func withOperator(t *testing.T, test func(*operator)) {
	if !netns.IsRerun() {
		if _, err := exec.LookPath("kcat"); err != nil {
			rig.Missing(t, "kcat", err.Error())
		}
		netns.Require(t)
		rig.Kafka(t) // Nothing can be downloaded in the namespace.
		schemas.Python(t.Context(), t)
		netns.MustRerun(t)
		return
	}
	netns.Own(t)
	testdata, err := filepath.Abs("testdata")
	must(t, err)
	o := &operator{t: t, dir: t.TempDir(), testdata: testdata, brokers: map[string]*rig.Process{}}
	must(t, os.Mkdir(o.path("bin"), 0o700))
	must(t, os.Symlink(rig.Binary(t), o.path("bin/holdfast")))
	must(t, os.WriteFile(o.path("bin/systemctl"), []byte("#!/bin/sh\necho \"$@\" > systemctl.called\n"), 0o700))
	test(o)
}

func (o *operator) path(name ...string) string { return filepath.Join(o.dir, filepath.Join(name...)) }

// run runs a bash script on the operator's machine, and returns its output. Every command must succeed.
func (o *operator) run(script string) string {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), 2*patience)
	defer cancel()
	script = onLoopback.Replace(script)
	bash := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", ". $TESTDATA/hosts.sh\n"+script)
	bash.Dir = o.dir
	bash.Env = []string{"HOME=" + o.dir, "PATH=" + o.path("bin") + ":" + os.Getenv("PATH"), "TESTDATA=" + o.testdata,
		"PYTHON=" + schemas.Python(ctx, o.t).Path, "CLASSPATH=" + rig.Kafka(o.t)}
	bash.WaitDelay = time.Second
	output, err := bash.CombinedOutput()
	if err != nil {
		o.t.Fatalf("%s\n%v\n%s", script, err, output)
	}
	o.t.Logf("%s\n%.700s", script, output)
	return string(output)
}

// want is like run, and also fails the test unless the output contains `text`.
func (o *operator) want(script, text string) {
	o.t.Helper()
	if output := o.run(script); !strings.Contains(output, text) {
		o.t.Errorf("%s\nprints %q, want it to contain %q", script, output, text)
	}
}

// follow runs the blocks of a guide's section, and starts the brokers that they have asked systemctl to start.
func (o *operator) follow(section string) {
	o.t.Helper()
	for _, block := range pages.Blocks(o.t, section, "sh") {
		o.run(block)
		o.startEnabled()
	}
}

func (o *operator) startEnabled() {
	for _, host := range []string{hostA, hostB, hostC, hostD} {
		if _, err := os.Stat(o.path("machines", host, "systemctl.called")); err == nil && o.brokers[host] == nil {
			o.start(host)
		}
	}
}

func (o *operator) start(host string) {
	home := o.path("machines", host)
	broker, err := rig.Start(rig.Command{Path: rig.Binary(o.t), Dir: home, Log: filepath.Join(home, "log"),
		Args: []string{"server", "--config", "etc/server.properties", "--data-dir", filepath.Join(home, "data")}})
	must(o.t, err)
	o.brokers[host] = broker
	o.t.Cleanup(func() {
		broker.Kill()
		if o.t.Failed() {
			o.t.Logf("the log of %s:\n%s", host, broker.Tail(3000))
		}
	})
}

// tls returns the configuration of a Go client that trusts the cluster's CA.
func (o *operator) tls() *tls.Config {
	ca, err := os.ReadFile(o.path("holdfast-cluster/ca.pem"))
	must(o.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &tls.Config{RootCAs: roots}
}

// awaitCertificate waits until the host serves the certificate of its folder on each port.
func (o *operator) awaitCertificate(host string, ports ...string) {
	keystore := o.path("holdfast-cluster/hosts", host, "broker.pem")
	want, err := tls.LoadX509KeyPair(keystore, keystore)
	must(o.t, err)
	for _, port := range ports {
		address := net.JoinHostPort(host, port)
		polling.Backoff(patience).Until(o.t, address+" serves the certificate of its folder", func() bool {
			conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", address, o.tls())
			if err != nil {
				return false
			}
			served := conn.ConnectionState().PeerCertificates[0]
			return conn.Close() == nil && served.Equal(want.Leaf)
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
