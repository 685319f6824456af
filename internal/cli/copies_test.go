package cli_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/tests/harness/brokertest"
)

// copyQuestion asks a cluster with copyFixtures how it treats an application.
type copyQuestion struct {
	what string
	ask  func(cliCluster) string
	// want is the answer of the original.
	want string
	// excuses has an entry for each way of copying that may change the answer. The commands must then print that text.
	excuses map[string]string
}

const emptyPolicy = "topic prices gets an empty cleanup.policy"

var withEmptyPolicy = map[string]string{"backup": emptyPolicy, "promotion": emptyPolicy, "failover": emptyPolicy,
	"failback": "cleanup.policy is compact here"}

// copyQuestions has the questions that write after those that only read.
var copyQuestions = []copyQuestion{
	{"what retention leaves of sized", startAfterRetention, "0", map[string]string{"failback": "deletion.paused is true here and false"}},
	{"the lag of remade", lagOfGroup("remade"), "10", nil},
	{"the lag of grown", lagOfGroup("grown"), "10", nil},
	{"whether a trim names remade", says("topic trim remade -o end --dry-run", "group remade"), "true", nil},
	{"whether a deletion names grown", says("topic delete grown --dry-run", "group grown"), "true", nil},
	{"whether a lower default deletes from aged",
		says("cluster config set log.retention.ms=1 --delete deletion.paused --dry-run", " of aged"), "false", nil},
	{"whether a trim of prices is planned", accepts("topic trim prices -o 1 --dry-run"), "false", withEmptyPolicy},
	{"what billing reads", readsNext("billing", "orders"), "[4]", nil},
	{"what modern reads", readsNext("modern", "orders"), "[1]", nil},
	{"what remade reads", readsNext("remade", "remade"), "[0]", nil},
	{"what purged reads", readsNext("purged", "purged"), "[0]", nil},
	{"what ended reads", readsNext("ended", "purged"), "[0]", nil},
	{"what grown reads", readsNext("grown", "grown"), "[0 0]", nil},
	{"what late reads", readsNext("late", "trimmed"), "[5]", nil},
	{"what halves reads", readsNext("halves", "halves"), "[0 -1]", map[string]string{"backup": `"halves" had no offset in halves-1`,
		"promotion": "halves, halves-1: it has no offset", "failover": "halves, halves-1: it has no offset"}},
	{"the lag of workers", lagOfGroup("workers"), "2", nil},
	{"whether ann exists", says("user list", "ann"), "true", notCopied("users: missing here: ann")},
	{"whether ann may read", says("acl list", "ann"), "true", notCopied("acls: missing here")},
	{"whether ann has a quota", says("quota list", "ann"), "true", notCopied("quotas: missing here")},
	{"whether tiered is tiered", says("topic describe tiered", "remote.storage.enable"), "true", map[string]string{
		"promotion": "remote.storage.enable=true", "failover": "remote.storage.enable=true",
		"failback": "remote.storage.enable is false here and true at the source"}},
	{"a large write", accepts("produce bulky <<< " + strings.Repeat("x", 2_000_000)), "true", nil},
	{"a write with acks=1", accepts("produce strict --acks 1 <<< x"), "false", map[string]string{
		"promotion": "topic strict does not get these settings of the source", "failover": "acks.policy=reject is not copied",
		"failback": "acks.policy is upgrade here and reject at the source"}},
	{"a write with a schema id", acceptsSchemaID, "true", nil},
	{"a write without a schema id", accepts("produce checked <<< x"), "false",
		map[string]string{"failover": "the promotion turns that validation off"}},
	{"a trim of prices", trimsPrices, "false", withEmptyPolicy},
	{"a schema that is only backward compatible", accepts(`schema register checked-value - --type avro --dry-run <<< "long"`), "false",
		map[string]string{"failover": "set to copy none", "failback": `compatibility level of subject "checked-value" is BACKWARD here`}},
	{"a new subject", accepts(`schema register other-value - --type avro <<< "int"`), "false", map[string]string{
		"backup": "mode of the schema registry was READONLY", "promotion": "mode of the schema registry was READONLY",
		"failover": "set to copy none", "failback": "mode of the schema registry is READWRITE here"}},
}

// notCopied excuses something that mirrors leave to the operator.
func notCopied(said string) map[string]string {
	return map[string]string{"promotion": said, "failover": said, "failback": "only the source has these"}
}

func accepts(line string) func(cliCluster) string {
	return func(p cliCluster) string { return fmt.Sprint(p.step(line).code == 0) }
}

// acceptsSchemaID writes a record with the id of checked-value, or with id 0 if the registry lacks that subject.
func acceptsSchemaID(p cliCluster) string {
	var id uint32
	if r := p.step("schema describe checked-value -O json"); r.code == 0 {
		id = decoded[struct{ ID uint32 }](p.t, r).ID
	}
	value := append(binary.BigEndian.AppendUint32([]byte{0}, id), 2)
	return fmt.Sprint(p.Client.ProduceSync(p.t.Context(), &kgo.Record{Topic: "checked", Value: value}).FirstErr() == nil)
}

func says(line, text string) func(cliCluster) string {
	return func(p cliCluster) string { return fmt.Sprint(strings.Contains(p.steps(line), text)) }
}

func lagOfGroup(name string) func(cliCluster) string {
	type row struct {
		Group string
		Lag   int
	}
	return func(p cliCluster) string {
		for _, g := range decoded[[]row](p.t, p.step("group list -O json")) {
			if g.Group == name {
				return fmt.Sprint(g.Lag)
			}
		}
		return "no such group"
	}
}

// startAfterRetention returns the log start offset of the topic sized, once retention has done what it may.
func startAfterRetention(p cliCluster) string {
	var start int64
	p.Await("retention has run, or is paused", func() bool {
		starts, err := p.Admin.ListStartOffsets(p.t.Context(), "sized")
		start = starts["sized"][0].Offset
		return err == nil && (start > 0 || policy.Pauses(p.Metadata().Config(meta.ClusterResource())))
	})
	return fmt.Sprint(start)
}

// readsNext joins a group, and returns the offsets that the member gets. With -1, it would begin at the end.
func readsNext(group, topic string) func(cliCluster) string {
	return func(p cliCluster) string {
		ctx, cancel := context.WithTimeout(p.t.Context(), forever)
		defer cancel()
		fetched := make(chan *kmsg.OffsetFetchResponse, 1)
		c, err := kgo.NewClient(kgo.SeedBrokers(p.Addresses...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
			kgo.DisableAutoCommit(),
			kgo.FetchMaxWait(10*time.Millisecond),
			kgo.OnOffsetsFetched(func(_ context.Context, _ *kgo.Client, r *kmsg.OffsetFetchResponse) error {
				select {
				case fetched <- r:
				default:
				}
				return nil
			}))
		p.Must(err)
		defer c.Close()
		select {
		case r := <-fetched:
			offsets := make([]int64, len(r.Groups[0].Topics[0].Partitions))
			for _, x := range r.Groups[0].Topics[0].Partitions {
				offsets[x.Partition] = x.Offset
			}
			return fmt.Sprint(offsets)
		case <-ctx.Done():
			return "no assignment"
		}
	}
}

// trimsPrices sends DeleteRecords as Kafka's tools do, without the checks of `topic trim`.
func trimsPrices(p cliCluster) string {
	offsets := kadm.Offsets{}
	offsets.AddOffset("prices", 0, 1, -1)
	answers, err := p.Admin.DeleteRecords(p.t.Context(), offsets)
	p.Must(err)
	return fmt.Sprint(answers.Error() == nil)
}

func (p cliCluster) answers() map[string]string {
	all := map[string]string{}
	for _, q := range copyQuestions {
		all[q.what] = q.ask(p)
	}
	return all
}

// wantSameBehaviour checks that a copy answers as its original does, or that the commands have said otherwise.
func wantSameBehaviour(t *testing.T, way string, original, copied map[string]string, said string) {
	t.Helper()
	for _, q := range copyQuestions {
		excuse, mayDiffer := q.excuses[way]
		switch {
		case original[q.what] == copied[q.what]:
		case !mayDiffer:
			t.Errorf("%s: %s in the original, and %s after the %s", q.what, original[q.what], copied[q.what], way)
		case !strings.Contains(said, excuse):
			t.Errorf("%s: %s in the original, and %s after the %s, which does not say %q", q.what, original[q.what],
				copied[q.what], way, excuse)
		}
	}
	if t.Failed() {
		t.Logf("the commands have said:\n%s", said)
	}
}

func startTarget(t *testing.T, settings ...string) cliCluster {
	return startCluster(t, brokertest.LoopbackOptions{Set: slices.Concat(copySettings, settings)})
}

func TestCopies_BehaveLikeTheOriginal(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	original := startOriginal(t, store)
	original.wantAllKinds()
	link := "mirror.link.old.bootstrap.servers=" + original.Addresses[0]
	copies := map[string]cliCluster{"backup": startTarget(t, "archive.store.old.url="+store), "promotion": startTarget(t, link),
		"failover": startTarget(t, link, "mirror.link.old.schemas=none")}
	said := map[string]string{}
	for _, way := range []string{"promotion", "failover"} {
		checked := copies[way].step("mirror check old")
		said[way] = checked.out + copies[way].steps("mirror standby old --topics .* -y")
	}
	said["backup"] = copies["backup"].steps("archive restore --all --from old -y")
	said["promotion"] += copies["promotion"].steps("mirror promote old --idle 0s -y")
	copies["failover"].Await("the standby warns of the validation", func() bool {
		return strings.Contains(copies["failover"].step("mirror status").out, "checked: it validates schema ids")
	})
	copies["failover"].step("mirror promote old --idle 0s -y").want(t, 1, "the registry here lacks")
	said["failover"] += copies["failover"].steps("mirror promote old --force -y")

	answers := original.answers()
	for _, q := range copyQuestions {
		if answers[q.what] != q.want {
			t.Errorf("%s: %s in the original, want %s", q.what, answers[q.what], q.want)
		}
	}
	for _, way := range slices.Sorted(maps.Keys(copies)) {
		copied := copies[way].answers()
		wantSameBehaviour(t, way, answers, copied, said[way])
		if got := copied["what halves reads"]; got != "[0 0]" { // A copy cannot know that the group would have skipped these records.
			t.Errorf("after the %s, halves reads from %s, want the start of both partitions", way, got)
		}
		if !strings.Contains(said[way], "the copy keeps that pause for all topics here") {
			t.Errorf("the %s does not say that deletion stays paused", way)
		}
	}
}

func TestCopies_BehaveLikeTheOriginalAfterAFailback(t *testing.T) {
	t.Parallel()
	old := startOriginal(t, t.TempDir())
	promoted := startTarget(t, "mirror.link.old.bootstrap.servers="+old.Addresses[0])
	promoted.steps("mirror standby old --topics .* -y", "mirror promote old --idle 0s -y",
		"schema compatibility checked-value --set BACKWARD", "topic alter prices --set cleanup.policy=compact -y")
	old.steps("cluster config set --delete deletion.paused -y", "topic alter prices --set cleanup.policy=delete -y")
	answers := promoted.answers()
	said := promoted.steps("mirror move-back old --topics .* -y -O wide --source-brokers " + old.Addresses[0])
	wantSameBehaviour(t, "failback", answers, old.answers(), said)
}

func TestCopies_LeaveThePauseToTheOperatorBesideOtherTopics(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := startTarget(t, "archive.url="+store)
	old.steps("cluster config set deletion.paused=true", "topic create a b -p 1", "archive init", "archive point")
	target := startTarget(t, "archive.store.old.url="+store, "mirror.link.old.bootstrap.servers="+old.Addresses[0])
	target.steps("topic create mine -p 1", "mirror create old --topics a -y")
	for _, line := range []string{"mirror promote old --idle 0s", "archive restore --topic b --from old"} {
		target.step(line+" --dry-run").want(t, 0, "first run `holdfast cluster config set deletion.paused=true")
		target.steps(line + " -y")
	}
	if policy.Pauses(target.Metadata().Config(meta.ClusterResource())) {
		t.Error("a copy has paused deletion in the other topics")
	}
}

func TestCopies_AFailoverNamesTheTopicsThatTheStandbyNeverSaw(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.steps("topic create shop.orders -p 1")
	s.new.steps("mirror standby old --topics shop.* -y")
	s.new.Await("the topic is copied", func() bool { return s.new.step("topic describe shop.orders").code == 0 })
	s.new.steps("mirror promote old --force -y")
	s.old.steps("topic create shop.refunds shop.empty other -p 1", "produce shop.refunds <<< x", "produce other <<< x")
	const named = "only at the source: shop.refunds"
	s.new.step("mirror save old -y").want(t, 1, named+"\n", "mirror create old")
	s.new.step("mirror status").want(t, 0, named+".")
	s.new.steps("mirror create old --topics shop.refunds -y", "mirror promote old --idle 0s -y", "mirror save old -y")
	s.new.has("shop.refunds", "x\n")
}
