//go:build rig

package mirror_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

const (
	old  = "old" // name of the mirror link
	shop = `shop\..*`
)

func admin(cl *kgo.Client) *kadm.Client {
	adm := kadm.NewClient(cl)
	adm.SetTimeoutMillis(120_000)
	return adm
}

// The source has two brokers, so its partition leaders change with each kill and then change back.
func TestMoveFromKafka44(t *testing.T) {
	m := newMigration(t, sites.Kafka{Release: sites.Kafka44, Brokers: 2, Set: []string{"leader.imbalance.check.interval.seconds=3"}})
	m.here = sites.StartHoldfast(t, 3, sites.Link(old, m.kafka.Addr())...)
	m.run(2)
}

func TestMoveFromKafka28(t *testing.T) {
	m := newMigration(t, sites.Kafka{Release: sites.Kafka28})
	m.here = sites.StartHoldfast(t, 3, sites.Link(old, m.kafka.Addr())...)
	m.run(1)
}

func TestMoveWithoutTopicIDs(t *testing.T) {
	m := newMigration(t, sites.Kafka{Release: sites.Kafka28, Set: []string{"inter.broker.protocol.version=2.7"}})
	m.here = sites.StartHoldfast(t, 3, sites.Link(old, m.kafka.Addr())...)
	topics, err := admin(m.there).ListTopics(within(t), plain)
	if err != nil || topics[plain].ID != (kadm.TopicID{}) {
		t.Fatalf("the source tells the topic id %v: %v", topics[plain].ID, err)
	}
	m.run(1)
}

// The link's user may read the topics and their configs and describe the groups, but has no permission on the
// cluster resource.
func TestMoveOverSASLWithACLs(t *testing.T) {
	const user, password, wrong = "link", "the-right-secret", "the-wrong-secret"
	secured := fmt.Sprint("localhost:", rig.FreePort(t)) // the host name in the certificate
	m := newMigration(t, sites.Kafka{Release: sites.Kafka44, Secured: secured})
	settings := func(password string) []string {
		return sites.Link(old, secured, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", "ssl.ca.location="+rig.Authority(),
			"sasl.username="+user, "sasl.password="+password)
	}
	users, err := admin(m.there).AlterUserSCRAMs(within(t), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})
	must(t, errors.Join(err, users.Error()))
	grant := func(rights *kadm.ACLBuilder) {
		created, err := admin(m.there).CreateACLs(within(t), rights.Allow("User:"+user))
		must(t, err)
		for _, acl := range created {
			must(t, acl.Err)
		}
	}
	grant(kadm.NewACLs().Topics("shop.").Operations(kadm.OpRead, kadm.OpDescribeConfigs).ResourcePatternType(kadm.ACLPatternPrefixed))
	grant(kadm.NewACLs().Groups("*").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral))

	m.here = sites.StartHoldfast(t, 3, settings(wrong)...)
	shown := m.here.Refuses("refuses the link's login", "mirror", "create", old, "--topics", shop, "--yes")
	m.here.KillAll()
	m.here.Set(settings(password)...)
	m.here.Start()
	m.here.AwaitOutput("its users: the link's user lacks the permission", "mirror", "check", old)
	m.run(1)

	// With permissions on the cluster resource, `mirror check` also lists the source's users that the target lacks.
	grant(kadm.NewACLs().Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs).ResourcePatternType(kadm.ACLPatternLiteral))
	m.here.AwaitOutput("User:"+user, "mirror", "check", old)

	shown += m.here.Do("mirror", "status")
	for _, p := range m.here.Places {
		log, err := os.ReadFile(p.Log)
		must(t, err)
		shown += string(log)
	}
	if strings.Contains(shown, password) || strings.Contains(shown, wrong) {
		t.Error("a command or a broker's log shows the link's password")
	}
}

// migration is an Apache Kafka cluster that is migrated to Holdfast.
type migration struct {
	t     *testing.T
	began time.Time
	kind  sites.Kafka
	kafka *sites.Cluster
	there *kgo.Client
	here  sites.Holdfast
}

func newMigration(t *testing.T, kind sites.Kafka) *migration {
	t.Parallel()
	m := &migration{t: t, began: time.Now(), kind: kind, kafka: sites.NewKafka(t, kind)}
	m.kafka.Start()
	m.there = newClient(t, m.kafka.Addr())
	awaitBrokers(t, m.there, len(m.kafka.Places))
	createTopics(t, m.there)
	return m
}

func awaitBrokers(t *testing.T, cl *kgo.Client, count int) {
	t.Helper()
	sites.Await(t, "all brokers serve, and all replicas are in sync", func() error {
		cluster, err := admin(cl).Metadata(within(t))
		if err != nil || len(cluster.Brokers) < count {
			return fmt.Errorf("%d brokers: %v", len(cluster.Brokers), err)
		}
		cluster.Topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				err = fmt.Errorf("%s-%d has leader %d and ISR %v", p.Topic, p.Partition, p.Leader, p.ISR)
			}
		})
		return err
	})
}

// run performs the whole migration. Each round kills a Holdfast broker, and then a broker of each cluster at once.
func (m *migration) run(rounds int) {
	t, seed := m.t, rig.Seed(m.t)
	load := startLoad(t, m.kafka.Addr(), seed)
	load.goesOn(t)
	checked, err := m.here.Try("mirror", "check", old, "--topics", shop)
	if isGuarded := m.kind.Secured != ""; strings.Contains(checked, "here everybody may read") != isGuarded || err != nil && !isGuarded {
		t.Errorf("only a source with ACLs is less open than this cluster: %s %v", checked, err)
	}
	if strings.Contains(checked, "is no setting") {
		t.Error("the check warns of a default of Kafka")
	}
	m.here.Do("mirror", "create", old, "--topics", shop, "--yes")
	rng := rand.New(rand.NewPCG(seed, 0))
	for round := range rounds {
		load.goesOn(t)
		m.here.Kill(rng.IntN(len(m.here.Places)))
		load.goesOn(t)
		m.here.Start()
		m.awaitCopying()
		m.killBoth(len(m.kafka.Places)-1-round%len(m.kafka.Places), rng.IntN(len(m.here.Places)))
		load.goesOn(t)
		m.awaitCopying()
	}

	early := &group{name: "early", topics: []string{plain, transactional}, seen: logs{}}
	late := &group{name: "late", topics: early.topics, seen: logs{}}
	early.consume(t, m.kafka.Addr(), 1000)
	m.here.Do("mirror", "move-group", early.name, "--link", old, "--yes")
	early.consume(t, m.here.Addr(), 500)
	m.here.Refuses("Stop the producers", "mirror", "promote", "--link", old, "--yes")
	late.consume(t, m.kafka.Addr(), 1500)
	load.finish(t)
	m.awaitEnds()
	// Kafka's log cleaner may have removed the mirror's last record during a kill. In a topic without compaction, a
	// missing record would block the promotion.
	m.here.Do("mirror", "accept", old, "--topics", compacted, "--cause", "unchecked", "--yes")
	m.here.Do("mirror", "verify", "--link", old)
	m.here.Do("mirror", "promote", "--link", old, "--yes")

	equal := m.compare()
	for _, g := range []*group{early, late} {
		want := read(t, m.there, g.topics...)
		g.consume(t, m.here.Addr(), want.count()-g.seen.count())
		wantEqual(t, "group "+g.name, g.seen, want)
	}
	m.writeOnBothSides()
	rig.Record(t, rig.Result{What: "topics and two groups moved from " + m.kind.Name() + " under load", Seed: seed, Rounds: 3 * rounds,
		Acknowledged: load.acknowledged.Load(), Seconds: time.Since(m.began).Seconds(),
		Figures: fmt.Sprintf("%d records equal; %d transactions committed, %d aborted", equal, load.commits.Load(), load.aborts.Load())})
}

func (m *migration) killBoth(there, here int) {
	m.kafka.Kill(there)
	m.here.Kill(here)
	m.here.Start()
	if m.kind.Release == sites.Kafka28 {
		time.Sleep(sites.ZooKeeperSession + time.Second)
	}
	if there > 0 { // Kafka's controller was not killed, so it elects new leaders.
		m.awaitOtherLeaders(int32(m.kafka.Places[there].ID))
	}
	m.kafka.Start()
	awaitBrokers(m.t, m.there, len(m.kafka.Places))
}

// awaitOtherLeaders waits until the source has replaced the broker `dead` as leader and the mirror copies again.
func (m *migration) awaitOtherLeaders(dead int32) {
	m.t.Helper()
	cl := newClient(m.t, m.kafka.Places[0].Addr)
	defer cl.Close()
	sites.Await(m.t, "the source has new leaders", func() error {
		topics, err := admin(cl).ListTopics(within(m.t))
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader == dead || p.Leader < 0 {
				err = fmt.Errorf("%s-%d has leader %d", p.Topic, p.Partition, p.Leader)
			}
		})
		return err
	})
	m.awaitCopying()
}

func (m *migration) awaitCopying() {
	m.t.Helper()
	m.here.AwaitPartitions(old, "all partitions copy", func(_ string, p mirrorcall.Progress) bool {
		return p.State == mirrorcall.Copying && p.End > 0
	})
}

// awaitEnds waits until the mirror has reached the source's end offsets. It first waits for the last transaction
// markers, which Kafka writes after replying to the producer.
func (m *migration) awaitEnds() {
	m.t.Helper()
	var ends kadm.ListedOffsets
	sites.Await(m.t, "no transaction is open at the source", func() error {
		topics := []string{plain, stamped, transactional, compacted}
		stable, err := admin(m.there).ListCommittedOffsets(within(m.t), topics...)
		if err != nil {
			return err
		}
		ends, err = admin(m.there).ListEndOffsets(within(m.t), topics...)
		ends.Each(func(end kadm.ListedOffset) {
			if at := stable[end.Topic][end.Partition].Offset; end.Err != nil || at != end.Offset {
				err = fmt.Errorf("%s-%d is stable at %d of %d: %v", end.Topic, end.Partition, at, end.Offset, end.Err)
			}
		})
		return err
	})
	m.here.AwaitPartitions(old, "the copy is complete", func(topic string, p mirrorcall.Progress) bool {
		return p.State == mirrorcall.Copying && int64(p.Reached) >= ends[topic][int32(p.Partition)].Offset
	})
}

// compare checks that the mirror has the source's records, and returns the number of equal records.
func (m *migration) compare() int {
	t, here := m.t, newClient(m.t, m.here.Addr())
	want, got := read(t, m.there, plain, stamped, transactional), read(t, here, plain, stamped, transactional)
	wantEqual(t, "the copy", got, want)
	seen := map[string]map[uint8]bool{plain: {}, stamped: {}, transactional: {}}
	for at, records := range got {
		for _, r := range records {
			if seen[at.topic][r.Attrs.CompressionType()] = true; bytes.HasPrefix(r.Value, []byte(abortedValue)) {
				t.Fatalf("%v has an aborted record: %s", at, text(r))
			}
		}
	}
	if len(seen[plain]) != len(codecs) || len(seen[transactional]) != len(codecs) {
		t.Errorf("the copy does not have every codec: %v", seen)
	}

	// The two clusters compact at different times.
	theirs, ours := read(t, m.there, compacted), read(t, here, compacted)
	wantEqual(t, "the newest records of the keys", newest(ours), newest(theirs))
	wantEqual(t, "the records that both sides still have", alsoIn(ours, theirs), alsoIn(theirs, ours))
	if !slices.ContainsFunc(slices.Collect(maps.Values(theirs)), isCompacted) {
		t.Error("the source has compacted nothing")
	}
	return want.count() + alsoIn(theirs, ours).count()
}

// isCompacted reports whether more than two thirds of the first offsets are gone. Aborted records and markers
// account for fewer than half.
func isCompacted(records []*kgo.Record) bool { return len(records) > 100 && records[100].Offset > 300 }

func newest(all logs) logs {
	kept := logs{}
	for at, records := range all {
		keys := map[string]bool{}
		for _, r := range slices.Backward(records) {
			if !keys[string(r.Key)] {
				keys[string(r.Key)], kept[at] = true, append(kept[at], r)
			}
		}
	}
	return kept
}

// alsoIn returns the records of `all` whose offsets also exist in `other`.
func alsoIn(all, other logs) logs {
	kept := logs{}
	for at, records := range all {
		offsets := map[int64]bool{}
		for _, r := range other[at] {
			offsets[r.Offset] = true
		}
		kept[at] = slices.DeleteFunc(slices.Clone(records), func(r *kgo.Record) bool { return !offsets[r.Offset] })
	}
	return kept
}

// writeOnBothSides simulates one producer that has migrated and one that still writes to the source. Both records
// get the same offset, and Holdfast must report the write to the source.
func (m *migration) writeOnBothSides() {
	t := m.t
	moved, forgotten := &kgo.Record{Topic: transactional, Partition: 1}, &kgo.Record{Topic: transactional, Partition: 1}
	must(t, newClient(t, m.here.Addr()).ProduceSync(within(t), moved).FirstErr())
	must(t, m.there.ProduceSync(within(t), forgotten).FirstErr())
	if moved.Offset != forgotten.Offset {
		t.Errorf("the first record after the promotion has offset %d, want %d", moved.Offset, forgotten.Offset)
	}
	s := m.here.AwaitStatus(old, "the forgotten producer is noticed", func(s mirrorcall.Status) error {
		if s.Controller == nil || len(s.Controller.Late) == 0 {
			return fmt.Errorf("the controller says %+v", s.Controller)
		}
		return nil
	})
	if l := s.Controller.Late; len(l) != 1 || l[0].Topic != transactional || l[0].Partition != 1 || int64(l[0].From) != forgotten.Offset ||
		l[0].To != l[0].From+1 {
		t.Errorf("got %+v, want only offset %d of %s-1", l, forgotten.Offset, transactional)
	}
	m.here.AwaitOutput(transactional+"-1", "mirror", "status", old)
	m.here.AwaitOutput(transactional, "cluster", "health")
}
