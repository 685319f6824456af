//go:build rig

package streams_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

const (
	zones          = 3
	user, password = "counter", "counter-password"
)

// site is a cluster that enforces ACLs. The test is a super user on the plaintext listeners, and the application logs in
// on listeners of its own.
type site struct {
	sites.Holdfast
	t      *testing.T
	logins []string // logins has the addresses of the application's listeners.
}

// zoneOf returns the zone of the broker with the zero-based index i.
func zoneOf(i int) int { return i % zones }

func startSite(t *testing.T, brokers int, set ...string) site {
	// A short session lets the other process take over soon. A busy test machine must not look like a slow broker.
	set = slices.Concat(set, fewPartitions, []string{"super.users=User:ANONYMOUS", "slow.broker.ms=0",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"group.streams.min.session.timeout.ms=15000", "group.streams.session.timeout.ms=15000",
		"group.streams.min.heartbeat.interval.ms=1000", "group.streams.heartbeat.interval.ms=1000"})
	c := site{Holdfast: sites.NewHoldfast(t, brokers), t: t}
	for i := range c.Places {
		p, addr := &c.Places[i], fmt.Sprint("127.0.0.1:", rig.FreePort(t))
		p.Listeners = "PLAINTEXT://" + p.Addr + ",SASL_PLAINTEXT://" + addr
		p.Set = append(slices.Clone(set), fmt.Sprint("broker.rack=zone-", zoneOf(i)))
		c.logins = append(c.logins, addr)
	}
	c.Start()
	return c
}

// admit creates the application's user, with the role streams and nothing else.
func (c site) admit() {
	file := filepath.Join(rig.TempDir(c.t), "password")
	must(c.t, os.WriteFile(file, []byte(password), 0o600))
	c.Do("user", "create", user, "--password-file", file)
	c.Do("acl", "grant", "streams", user, "--topic", words, "--topic", known, "--topic", counts, "--group", group, "--yes")
}

// startApp checks that ACLs bind the application's user, and starts two instances with empty state directories.
func (c site) startApp(s *shop, classpath string) []*instance {
	addr := strings.Join(c.logins, ",")
	client := rig.NewClient(c.t, addr, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	err := client.ProduceSync(s.within(), &kgo.Record{Topic: "other"}).FirstErr()
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		c.t.Fatalf("a write of the application's user to another topic gets %v, want %v", err, kerr.TopicAuthorizationFailed)
	}
	client.Close()
	settings := []string{streamsProtocol, "bootstrap.servers=" + addr, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512",
		fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;",
			user, password)}
	return []*instance{startInstance(c.t, classpath, settings...), startInstance(c.t, classpath, settings...)}
}

// coordinator returns the zero-based index of the broker that coordinates the group.
func (s *shop) coordinator() int {
	found := s.admin.FindGroupCoordinators(s.within(), group)[group]
	must(s.t, found.Err)
	return int(found.NodeID) - 1
}

// While input arrives, a process of the application is killed, then the group's coordinator, and then the whole zone of
// the next coordinator. The application must go on counting while each of them is down.
func TestCountsAreExactThroughKills(t *testing.T) {
	began, classpath := time.Now(), compileCounter(t)
	c := startSite(t, 2*zones)
	c.admit()
	s := newShop(t, c.Addr())
	s.setGroup("streams.num.standby.replicas", "1")
	app, stopWriting := c.startApp(s, classpath), s.keepWriting()
	awaitHosts(t, app...)
	var resumed []string
	survive := func(fault string, kill func(), survivors ...*instance) {
		s.awaitCounts(10, app...)
		kill()
		killed := time.Now()
		s.awaitCounts(10, survivors...)
		resumed = append(resumed, fmt.Sprintf("%.0f s after the kill of %s", time.Since(killed).Seconds(), fault))
		awaitHosts(t, survivors...)
	}

	survive("a process", app[0].process.Kill, app[1])
	app[0].start()
	awaitHosts(t, app...)
	survive("the coordinator", func() { c.Kill(s.coordinator()) }, app...)
	c.Start()
	c.AwaitOutput(", 0 with a replica not in sync", "cluster", "health")
	survive("its zone", func() {
		zone := zoneOf(s.coordinator())
		c.Kill(zone)
		c.Kill(zone + zones)
	}, app...)

	// The group must also be able to rebalance without the zone.
	app[1].stop()
	s.awaitCounts(10, app[0])
	app[1].start()
	stopWriting()
	s.requireExact(app...)
	rig.Record(t, rig.Result{What: "Kafka Streams with the streams protocol counted through kills, under ACLs", Rounds: len(resumed),
		Acknowledged: s.rounds.Load() * int64(len(vocabulary)), Seconds: time.Since(began).Seconds(),
		Figures: "new input was counted " + strings.Join(resumed, ", ")})
}

// The application stops with input left to read, and continues in a promoted standby cluster and in a restored one. There
// it has only the changelogs, and its standby tasks show that the group's setting was copied.
func TestCountsAreExactInCopies(t *testing.T) {
	began, classpath, store := time.Now(), compileCounter(t), rig.TempDir(t)
	origin := startSite(t, 1, "archive.url="+store, "archive.settle.ms=400")
	standby := startSite(t, 1, sites.Link("main", origin.Addr())...)
	origin.admit()
	origin.Do("archive", "init")
	s := newShop(t, origin.Addr())
	s.setGroup("streams.num.standby.replicas", "1")
	standby.admit()
	standby.Do("mirror", "standby", "main", "--topics", `shop\..*`, "--yes")

	app, stopWriting := origin.startApp(s, classpath), s.keepWriting()
	awaitHosts(t, app...)
	s.awaitCounts(50, app...)
	for _, in := range app {
		in.stop()
	}
	s.awaitGroup("streams", "Empty")
	stopWriting()
	must(t, s.writeRound(s.within()))
	origin.Do("archive", "point")

	var total int64
	continueAt := func(c site) {
		there := openShop(c.t, c.Addr(), s.rounds.Load())
		app, stopWriting := c.startApp(there, classpath), there.keepWriting()
		there.awaitCounts(10, app...)
		stopWriting()
		there.requireExact(app...)
		there.awaitGroup("streams", "Stable")
		total += there.rounds.Load() * int64(len(vocabulary))
	}
	t.Run("promoted", func(t *testing.T) {
		c := site{standby.For(t), t, standby.logins}
		c.Do("mirror", "promote", "main", "--yes")
		continueAt(c)
	})
	t.Run("restored", func(t *testing.T) {
		c := startSite(t, 1, "archive.store.main.url="+store)
		c.Do("archive", "restore", "--all", "--from", "main", "--yes")
		continueAt(c)
	})
	rig.Record(t, rig.Result{What: "Kafka Streams with the streams protocol continued its counts after a promotion and after a restore",
		Acknowledged: total, Seconds: time.Since(began).Seconds()})
}
