//go:build rig

package machines

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"holdfast/internal/trial/history"
	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

func TestMachinesLoseNothing(t *testing.T) {
	withCluster(t, func(deb, home string) {
		runOnHost(t, "cp", deb, home)
		repack(t, deb, home+"/newer", func(root string) { runOnHost(t, "sed", "-i", "/^Version:/s/$/+1/", root+"/DEBIAN/control") })
	}, func(c *cluster) {
		events := []func(){c.renewCertificates, c.cutPowerOfOne, c.cutPowerOfAll, c.rebootOne, c.upgrade}
		for _, event := range events {
			c.load.Resume()
			c.awaitWrites()
			event()
			c.awaitHealth()
			c.awaitWrites()
			must(t, c.load.Pause(patience))
			must(t, rig.Audit(brokers, c.ledger, topics, patience))
			if report, failed := c.ledger.Report(), c.load.Complaints(); !report.OK() || len(failed) > 0 {
				t.Fatalf("%s\nfailed writes: %q", report, failed)
			}
		}
		for _, m := range c.machines {
			if calls := m.refusedCalls(t); len(calls) > 0 {
				t.Errorf("on %s, the unit has refused the system calls with these numbers: %v", m.host, calls)
			}
			if n := m.pageCacheWarnings(t); n > 0 {
				t.Errorf("the broker of %s has warned %d times that it cannot query the page cache", m.host, n)
			}
		}
		c.record("a renewal, a power cut of one machine and of all three, a reboot, and an upgrade of the package", len(events))
	})
}

func TestMachinesCatchPlantedFaults(t *testing.T) {
	withCluster(t, func(deb, home string) {
		repack(t, deb, home, func(root string) {
			runOnHost(t, "cp", rig.FaultyBinary(t), root+"/usr/bin/holdfast")
			runOnHost(t, "sed", "-i", `s/^SystemCallFilter=.*/SystemCallFilter=@system-service\nEnvironment=HOLDFAST_FAULT=no-fsync/`,
				root+"/usr/lib/systemd/system/holdfast.service")
		})
	}, func(c *cluster) {
		for _, m := range c.machines {
			if calls := m.refusedCalls(t); !calls[strconv.Itoa(unix.SYS_MINCORE)] {
				t.Errorf("on %s, the rig has missed that the unit refuses mincore; it saw %v", m.host, calls)
			}
			if n := m.pageCacheWarnings(t); n != 1 {
				t.Errorf("the broker of %s has warned %d times that it cannot query the page cache, want once", m.host, n)
			}
		}
		c.awaitWrites()
		c.cutPowerOfAll()
		c.load.Stop() // A producer whose records are gone may wait for ever.
		c.awaitHealth()
		must(t, rig.Audit(brokers, c.ledger, topics, patience))
		must(t, rig.Outcome{Report: c.ledger.Report(), Rounds: 1}.Caught(history.LostWrite))
		c.record("a power cut of three machines whose brokers skip fsync", 1)
	})
}

// renewCertificates also checks that `systemctl reload` reaches each broker, and does not end it.
func (c *cluster) renewCertificates() {
	c.followGuide("security.md#renew-a-certificate")
	c.runOn(c.machines, `pid=$(systemctl show --property MainPID --value holdfast)
systemctl reload holdfast
until journalctl --unit holdfast --output cat | grep SIGHUP; do sleep 1; done
want=$(openssl x509 -in $HOSTNAME/broker.pem)
until [ "$(openssl s_client -connect $HOSTNAME:9093 | openssl x509)" = "$want" ]; do sleep 1; done
[ $pid = $(systemctl show --property MainPID --value holdfast) ]`)
}

func (c *cluster) cutPowerOfOne() {
	m := c.leader()
	c.log("cutting the power of " + m.host)
	cutPower(m)
	c.awaitWrites()
	powerOn(c.t, m)
}

func (c *cluster) cutPowerOfAll() {
	c.log("cutting the power of all machines")
	cutPower(c.machines...)
	powerOn(c.t, c.machines...)
}

func (c *cluster) rebootOne() {
	m := c.leader()
	c.log("rebooting " + m.host)
	m.reboot(c.t)
	if last := m.run(c.t, "journalctl --boot -1 --unit holdfast --lines 10"); !strings.Contains(last, "Deactivated successfully") {
		c.t.Errorf("the broker of %s did not stop cleanly before the reboot:\n%s", m.host, last)
	}
}

// upgrade installs the newer package on all machines, and then restarts one broker after the other.
func (c *cluster) upgrade() {
	c.log("installing the newer package")
	c.runOn(c.machines, "cd newer\n"+pages.Blocks(c.t, guide, "sh")[0])
	for _, m := range c.machines {
		program := m.run(c.t, "readlink /proc/$(systemctl show --property MainPID --value holdfast)/exe")
		if !strings.HasSuffix(program, " (deleted)\n") {
			c.t.Errorf("the package must replace the program and leave the old broker running, but %s runs %s", m.host, program)
		}
		c.admin("holdfast upgrade-check --wait 60s")
		m.run(c.t, "systemctl restart holdfast")
		c.awaitHealth()
	}
}

// pageCacheWarnings counts the broker's warnings, in all boots, that it cannot query the page cache.
func (m *machine) pageCacheWarnings(t *testing.T) int {
	return strings.Count(m.run(t, "journalctl --unit holdfast --output cat"), "cannot ask which records are in the page cache")
}
