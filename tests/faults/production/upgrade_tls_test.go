//go:build rig

package production_test

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

// Brokers without TLS between them are upgraded under load, rolled back, upgraded again and finalised. The old version's
// commands must still log in with the secret, and must not take the cluster for dead.
func TestUpgradeToBrokerTLS(t *testing.T) {
	old := rig.BinaryOf(t, rig.BeforeBrokerTLS)
	production.Run(t, production.Options{Binary: old}, func(c *production.Cluster) {
		seed, ledger, topics := rig.Seed(t), rig.NewLedger(), []rig.Topic{events}
		must(t, c.CreateTopics(events))
		load := rig.StartLoad(t, c.Addr(), ledger, seed, []rig.WriterSpec{
			{Name: "small", Topics: topics, SizeMin: 16, SizeMax: 500, Window: 64, Rate: 100},
			{Name: "large", Topics: topics, SizeMin: 50 << 10, SizeMax: 500 << 10, Window: 8, Rate: 1}})
		defer load.Stop()
		start := func(n *cluster.Node, binary string) {
			n.Place.Binary = binary
			must(t, n.Start())
			spreadLeaders(t, c, events.Name)
			must(t, load.WaitAcks(300, waitTimeout))
			must(t, c.WaitISR(waitTimeout, events.Name))
		}
		for _, binary := range []string{rig.Binary(t), old, rig.Binary(t)} {
			for i, n := range c.Nodes {
				must(t, n.Stop(waitTimeout))
				start(n, binary)
				out, _ := c.Admin.Try("", "doctor") // A finding makes the command fail.
				if isMixed := i < len(c.Nodes)-1; strings.Contains(out, "encrypted without TLS") != isMixed {
					t.Errorf("versions are mixed: %t, and the doctor says:\n%s", isMixed, out)
				}
			}
		}

		first, copied := c.Node(1), filepath.Join(t.TempDir(), "copy") // The old version can read only a directory of its level.
		must(t, first.Stop(waitTimeout))
		must(t, exec.Command("cp", "-a", first.Place.DataDir, copied).Run())
		wantTLS13(t, c, func() { start(first, rig.Binary(t)) })
		c.Admin.Do("cluster", "upgrade", "--yes")
		must(t, load.WaitAcks(300, waitTimeout))
		out, err := c.TryWithSecret(old, "cluster", "recover", copied, "--yes")
		if err == nil || !strings.Contains(out, "requires TLS") {
			t.Fatalf("the old version recovers a running cluster, or fails for another reason: %v\n%s", err, out)
		}
		t.Log(out)
		if out, err := c.TryWithSecret(old, "user", "list", "-b", first.Place.Addr); err != nil || !strings.Contains(out, c.App.Name) {
			t.Errorf("the old version's login with the secret: %v\n%s", err, out)
		}
		rig.Record(t, audit(t, c, load, ledger, topics).Result("an upgrade to TLS between brokers, and its rollback", seed))
	})
}

// wantTLS13 captures the packets between brokers 1 and 2 while `connect` runs, and expects handshakes of TLS 1.3.
func wantTLS13(t *testing.T, c *production.Cluster, connect func()) {
	record, version13, handshakes := []byte{22, 3, 3}, []byte{0, 43, 0, 2, 3, 4}, 0
	c.Link(1, 2).Observe(func(packet []byte) {
		if bytes.Contains(packet, record) && bytes.Contains(packet, version13) {
			handshakes++
		}
	})
	connect()
	c.Link(1, 2).Observe(nil)
	if t.Logf("captured %d ServerHello messages of TLS 1.3", handshakes); handshakes == 0 {
		t.Error("the brokers do not use TLS 1.3")
	}
}
