package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/account"
	"holdfast/tests/harness/brokertest"
)

// unaligned returns the result with all whitespace in stdout collapsed to single spaces.
func (r result) unaligned() result {
	r.out = strings.Join(strings.Fields(r.out), " ")
	return r
}

func TestTopicAccount_FollowsRecordsToTheGroups(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	point := a.point()
	a.run("topic account absent").want(t, 1, "absent")
	a.operate("topic account orders").want(t, 0, "no group has an offset")
	a.run("consume orders --share-group workers -n 10").want(t, 0)
	a.produce("orders", numbered(10, 16)).want(t, 0)
	a.run("consume orders -g billing -o start -n 2").want(t, 0)
	a.run("topic alter orders --set max.message.bytes=1000").want(t, 0)
	careless, err := kgo.NewClient(kgo.SeedBrokers(a.Addresses...), kgo.ClientID("shop\x1b"),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer careless.Close()
	if careless.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 2000)}).FirstErr() == nil {
		t.Fatal("an oversized record was stored")
	}
	a.run("topic trim orders --offset 5 --yes").want(t, 0)
	a.operate("topic account orders").unaligned().want(t, 0, "lost 0 records", "refused 1 send", `client "shop\x1b"`,
		"acknowledged 16 offsets", "deleted 5 offsets", "kept 11 offsets", "losses 0 entries",
		"backup copied 10 offsets", "not copied 6 offsets", "restore point "+point.Point, "is complete",
		"standby copied unknown", "--standby-profile",
		"Group billing read 2 offsets", "missed 3 offsets", "waiting 11 offsets",
		"Share group workers read 10 records", "waiting 6 records")
	a.run("topic account orders").unaligned().want(t, 11, "backup copied unknown", "restore point "+point.Point)

	a.operate("acl create ANONYMOUS --allow describe --topic orders").want(t, 0)
	a.operate("cluster config set security.mode=enforce").want(t, 0)
	a.run("topic account orders").unaligned().want(t, 11, "refused unknown", "acknowledged 16 offsets", "losses unknown",
		"groups that this user may not see")
	if got := decoded[account.Account](t, a.run("topic account orders -O json")); got.Stages[0].Figures[0].Count != nil {
		t.Errorf("a count without the right to ask: %+v", got)
	}
}

func TestTopicAccount_BelievesOnlyAStandbyOfThisTopic(t *testing.T) {
	t.Parallel()
	s, stranger := startSites(t, 1), startCluster(t, brokertest.LoopbackOptions{})
	s.old.run("topic create orders other -p 1").want(t, 0)
	stranger.run("topic create orders -p 1").want(t, 0)
	s.old.produce("orders", numbered(0, 10)).want(t, 0)
	s.new.mirror("standby old --topics orders -y").want(t, 0)
	s.new.awaitWindow("old")
	named := " --standby-brokers " + s.new.Addresses[0]
	s.old.run("topic account orders"+named).unaligned().want(t, 0, "standby copied 10 offsets", "not copied 0 offsets", "replication lag")
	s.new.run("topic account orders").unaligned().want(t, 0, "by link old copied 10 offsets", "not copied 0 offsets")
	s.old.run("topic account other"+named).unaligned().want(t, 11, "standby copied unknown", "no mirror of this topic")
	stranger.run("topic account orders"+named).unaligned().want(t, 11, "standby copied unknown", "another cluster")
	s.old.run("topic delete orders --yes").want(t, 0)
	s.old.run("topic create orders -p 1").want(t, 0)
	s.old.run("topic account orders"+named).unaligned().want(t, 11, "standby copied unknown", "another topic that had this name")
	s.new.Stop(0)
	s.old.run("topic account orders"+named).unaligned().want(t, 11, "standby copied unknown", "has not told its mirrors")
}

func TestTopicAccount_ABrokerThatIsDownCountsAsUnknown(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3, Set: quickGroups})
	p.run("topic create orders -p 3 -r 1").want(t, 0)
	for _, partition := range []string{"0", "1", "2"} {
		p.produce("orders -p "+partition, numbered(0, 2)).want(t, 0)
	}
	p.run("group seek billing --topic orders --to end --execute").want(t, 0)
	p.Stop(2)
	p.awaitSays("topic account orders", "Group billing")
	p.run("topic account orders").unaligned().want(t, 11, "lost unknown", "acknowledged at least 4 offsets", "deleted unknown",
		"read at least 4 offsets", "waiting unknown")
}

func TestTopicAccount_TheGuide(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.point()
	a.produce("orders", numbered(10, 16)).want(t, 0)
	a.run("group seek billing --topic orders --to 2 --execute").want(t, 0)
	a.run("topic trim orders --offset 5 --yes").want(t, 0)
	a.Await("the point is read back", func() bool { return strings.Contains(a.operate("topic account orders").out, "is verified") })
	g := readGuide(a.cliCluster, "producers.md#the-account-of-a-topic")
	alike, point := g.alike, regexp.MustCompile(`point \S+ of`)
	g.alike = func(text string) string { return alike(point.ReplaceAllString(text, "")) }
	g.run(1)
}
