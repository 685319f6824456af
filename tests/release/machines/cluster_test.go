//go:build rig

package machines

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/platform/parallel"
	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

const (
	guide   = "install.md#start-a-new-cluster"
	brokers = "a.example:9093,b.example:9093,c.example:9093"
	// clientTimeout is long enough for a TLS handshake or a login under emulation.
	clientTimeout = 15 * time.Second
	// diskVariable passes the directory of buildDisk to the process in the network namespace.
	diskVariable = "HOLDFAST_RIG_MACHINES"
)

var topics = []rig.Topic{{Name: "load", Partitions: 3, Replicas: 3}}

// cluster is the cluster of the install guide, with a load that runs outside the machines.
type cluster struct {
	t        *testing.T
	machines []*machine
	began    time.Time
	seed     uint64
	ledger   *rig.Ledger
	load     *rig.Load
}

// withCluster builds a disk with addPackages, and repeats the test t in a network namespace. There it installs the
// cluster, starts the load, and calls `test`.
func withCluster(t *testing.T, addPackages func(deb, home string), test func(*cluster)) {
	if !netns.IsRerun() {
		requireEmulator(t)
		t.Setenv(diskVariable, buildDisk(t, addPackages))
		netns.MustRerun(t)
		return
	}
	c := &cluster{t: t, machines: newMachines(t, os.Getenv(diskVariable)), began: time.Now(), seed: rig.Seed(t), ledger: rig.NewLedger()}
	powerOn(t, c.machines...)
	defer c.showLogsOfFailure()
	c.machines[0].run(t, "mkdir operator; mv holdfast_*.deb operator")
	c.followGuide(guide)
	c.logIn()
	c.admin(fmt.Sprint("holdfast topic create ", topics[0].Name, " -p ", topics[0].Partitions))
	c.awaitHealth()
	c.runOn(c.machines, "sync") // The guide's files must not be among what the first power cut loses.
	c.load = rig.StartLoad(t, brokers, c.ledger, c.seed,
		[]rig.WriterSpec{{Name: "writer", Topics: topics, SizeMin: 64, SizeMax: 1000, Window: 100, Rate: 25, Linger: time.Second / 2}})
	defer c.load.Stop()
	c.load.StopAskingForEnds()
	test(c)
}

// followGuide runs each block of a guide's section on the operator's machine.
func (c *cluster) followGuide(section string) {
	for _, block := range pages.Blocks(c.t, section, "sh") {
		c.log(block)
		c.admin(block)
	}
}

// runOn runs a script on several machines at once.
func (c *cluster) runOn(machines []*machine, script string) {
	c.t.Helper()
	must(c.t, parallel.Try(len(machines), len(machines), func(i int) error {
		_, err := machines[i].try(script)
		return err
	}))
}

// admin runs a script as the operator, who works in a directory of the first machine.
func (c *cluster) admin(script string) string {
	c.t.Helper()
	return c.machines[0].run(c.t, "cd operator\n"+script)
}

// logIn gives the rig's clients the guide's certificate authority and administrator, and the machines' addresses.
func (c *cluster) logIn() {
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM([]byte(c.admin("cat holdfast-cluster/admin/ca.pem"))) {
		c.t.Fatal("the guide's ca.pem has no certificate")
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		for _, m := range c.machines {
			if port, found := strings.CutPrefix(address, m.host+":"); found {
				config := &tls.Config{RootCAs: authorities, ServerName: m.host}
				dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: clientTimeout}, Config: config}
				return dialer.DialContext(ctx, network, net.JoinHostPort(m.ip, port))
			}
		}
		return nil, fmt.Errorf("no machine has the address %s", address)
	}
	login := scram.Auth{User: "root", Pass: strings.TrimSpace(c.admin("cat holdfast-cluster/admin/root.password"))}
	first, _, _ := strings.Cut(brokers, ",")
	rig.SetLogin(first, kgo.Dialer(dial), kgo.SASL(login.AsSha512Mechanism()), kgo.RequestTimeoutOverhead(clientTimeout),
		kgo.MetadataMinAge(time.Second), kgo.RetryBackoffFn(func(int) time.Duration { return time.Second }))
}

// leader returns the machine that leads the first partition of the load.
func (c *cluster) leader() *machine {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	client := kadm.NewClient(rig.NewClient(c.t, brokers))
	var id int32
	polling.Within(patience).Until(c.t, "the partition has a leader", func() bool {
		listed, err := client.ListTopics(ctx, topics[0].Name)
		id = listed[topics[0].Name].Partitions[0].Leader
		return err == nil && id > 0
	})
	return c.machines[id-1]
}

func (c *cluster) awaitHealth() {
	c.t.Helper()
	c.log(c.admin("holdfast cluster health --wait 60s"))
}

func (c *cluster) awaitWrites() {
	c.t.Helper()
	must(c.t, c.load.WaitAcks(200, patience))
}

func (c *cluster) log(text string) {
	c.t.Helper()
	c.t.Logf("%v: %s", time.Since(c.began).Round(time.Second), strings.TrimSpace(text))
}

func (c *cluster) showLogsOfFailure() {
	for _, m := range c.machines {
		if c.t.Failed() && m.qemu.Alive() {
			journal, err := m.try("journalctl --unit holdfast --lines 60 --output cat")
			c.t.Logf("the journal of %s (error: %v):\n%s", m.host, err, journal)
		}
	}
}

// record reports the ledger's counts for the proof.
func (c *cluster) record(what string, rounds int) {
	outcome := rig.Outcome{Report: c.ledger.Report(), Rounds: rounds, Seconds: time.Since(c.began).Seconds()}
	result := outcome.Result(what, c.seed)
	result.Figures = strings.TrimSpace(c.admin("uname -sr"))
	rig.Record(c.t, result)
}
