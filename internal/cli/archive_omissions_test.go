package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/harness/brokertest"
)

func TestArchive_SkipExistingTellsARestoredTopicFromAnother(t *testing.T) {
	t.Parallel()
	old := startArchived(t)
	for _, topic := range []string{"urgent", "rest"} {
		old.run("topic create "+topic+" -p 1").want(t, 0)
		old.produce(topic, "x\n").want(t, 0)
	}
	old.point()
	a := startOn(t, old.store, brokertest.LoopbackOptions{})
	a.archive("restore --topic urgent -y").want(t, 0)
	a.run("topic create orders -p 1").want(t, 0)
	if r := a.archive("restore --topic orders -y").want(t, 1, "is not the topic of the backup"); strings.Contains(r.err, "done") {
		t.Errorf("the restore of another topic is taken for this one: %s", r.err)
	}
	const other = "orders: another topic has its name here, and lacks the records"
	a.archive("restore --all --skip-existing --dry-run -O json").want(t, 11, `"missing": true`)
	a.archive("restore --all --skip-existing -y").want(t, 11, other, "left out: urgent: it exists here\n", "is done: 1 topic")
	a.archive("restore --all --skip-existing -y").want(t, 1, "- topic "+other)
	a.archive("restore --topic orders --as orders-old -y").want(t, 0)
	a.archive("restore --all --skip-existing -y").want(t, 1, "restored under another name", "no topic that this cluster lacks", "--group")
}

func TestArchive_RestoresTheOffsetsOfADeletedGroup(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("topic create replaced -p 1").want(t, 0)
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "orders", At: 4, LeaderEpoch: -1, Metadata: "note"})
	a.run("group seek billing --topic replaced --to 0 --yes").want(t, 0)
	if err := a.Admin.CommitAllOffsets(t.Context(), "billing", offsets); err != nil {
		t.Fatal(err)
	}
	a.run("group seek workers --share --topic orders --to 7 --yes").want(t, 0)
	before := a.point()
	a.run("group delete billing workers --yes").want(t, 0)
	a.run("topic delete replaced -y").want(t, 0)
	a.run("topic create replaced -p 1").want(t, 0)
	a.point()

	a.archive("restore --group billing --all").want(t, 2, "only the offsets")
	a.archive("restore --group nobody -y").want(t, 1, `has offsets of group "nobody"`)
	a.archive("restore --group billing --dry-run").want(t, 11, before.Point, "nothing was changed")
	a.run("group describe billing").want(t, 1)
	a.archive("restore --group billing -y").want(t, 11, "left out: replaced: another topic", "in 1 partition")
	got, err := a.Admin.FetchOffsets(t.Context(), "billing")
	if x, _ := got.Lookup("orders", 0); err != nil || len(got) != 1 || x.At != 4 || x.Metadata != "note" {
		t.Errorf("%+v, %v", got, err)
	}
	wantJSON(t, a.archive("restore --group workers -y -O json").want(t, 0, `"to": 7`, `"skipped": 0`))
	a.run("group describe workers -O jsonl").want(t, 0, `"type":"share"`, `"committed":7`)
}

// A reset to the end also commits offsets in partitions that the group had never read.
func TestArchive_AGroupRestoreNamesTheOffsetsThatThePointLacks(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("topic create quiet -p 2").want(t, 0)
	a.run("group seek billing --topic orders --to 4 --yes").want(t, 0)
	a.point()
	a.produce("quiet", "x\n").want(t, 0)
	a.run("group seek billing --topic orders --topic quiet --to end --yes").want(t, 0)

	const kept = "the point has no offset of the group in 1 partition of quiet"
	a.archive("restore --group billing --dry-run").want(t, 11, kept)
	said := a.archive("restore --group billing -y").want(t, 11, kept, "in 1 partition.")
	fix := regexp.MustCompile("`holdfast (group seek .*)`").FindStringSubmatch(said.out + said.err)
	if fix == nil {
		t.Fatalf("no command: %s%s", said.out, said.err)
	}
	a.run(fix[1]+" --yes").want(t, 0)
	a.archive("restore --group billing -y").want(t, 0)
}

func TestArchive_AGroupRestoreBeginsAtTheStartOfAnAddedPartition(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("group seek billing --topic orders --to 4 --yes").want(t, 0)
	a.point()
	a.run("group delete billing --yes").want(t, 0)
	a.run("topic add-partitions orders -n 2").want(t, 0)
	a.produce("orders -p 1", numbered(0, 10)).want(t, 0)
	a.produce("orders -p 2", numbered(0, 10)).want(t, 0)
	a.run("topic trim orders -p 1 -o 3 -y").want(t, 0)
	a.run("group seek billing --topic orders -p 2 --to 7 --yes").want(t, 0)

	a.archive("restore --group billing -y").want(t, 11, "in 1 partition.", "log start in 1 partition", "keeps its current offsets")
	got, err := a.Admin.FetchOffsets(t.Context(), "billing")
	for partition, want := range []int64{4, 3, 7} {
		if x, has := got.Lookup("orders", int32(partition)); err != nil || !has || x.At != want {
			t.Errorf("offset in orders-%d = %+v, %v, want %d", partition, x, err, want)
		}
	}
}

// The point notes that the group would begin at the log start in both topics, but only in the recreated one is that an offset.
func TestArchive_AGroupRestoreKeepsAnOffsetInAnAddedPartitionButNotInARecreatedTopic(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("topic create again -p 1").want(t, 0)
	a.run("group seek billing --topic orders --topic again --to end --yes").want(t, 0)
	a.run("topic add-partitions orders -n 1").want(t, 0)
	a.run("topic delete again -y").want(t, 0)
	a.run("topic create again -p 1").want(t, 0)
	a.produce("orders -p 1", numbered(0, 10)).want(t, 0)
	a.produce("again", numbered(0, 10)).want(t, 0)
	point := a.point()
	a.run("group seek billing --topic orders --topic again --to 7 --yes").want(t, 0)

	a.archive("restore --group billing -y --point "+point.Point).want(t, 11, "1 partition of orders, so the group keeps")
	got, err := a.Admin.FetchOffsets(t.Context(), "billing")
	added, _ := got.Lookup("orders", 1)
	recreated, _ := got.Lookup("again", 0)
	if err != nil || added.At != 7 || recreated.At != 0 {
		t.Errorf("offsets in orders-1 and again-0 = %d and %d, %v, want 7 and 0", added.At, recreated.At, err)
	}
}

func TestArchive_AGroupRestoreStopsWhereAnOlderCopyHasItsOwnRecords(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("topic create short -p 1").want(t, 0)
	a.produce("short", numbered(0, 3)).want(t, 0)
	older := a.point()
	a.produce("short", numbered(3, 8)).want(t, 0)
	a.run("group seek billing --topic short --to 6 --yes").want(t, 0)
	newer := a.point()
	a.run("topic delete short -y").want(t, 0)
	a.archive("restore --topic short -y --point "+older.Point).want(t, 0)
	a.produce("short", numbered(100, 110)).want(t, 0)
	a.archive("restore --group billing -y -O json --point "+newer.Point).want(t, 0, `"to": 3`, "other records here from offset 3 on")
}

func TestArchive_SkipExistingNamesACopyThatIsOlderThanThePoint(t *testing.T) {
	t.Parallel()
	old := startArchived(t)
	old.run("group seek workers --share --topic orders --to 7 --yes").want(t, 0)
	old.run("group config set workers share.auto.offset.reset=earliest").want(t, 0)
	hf(t, "", "consume", "orders", "--share-group", "workers", "-n", "1", "-b", old.Addresses[0]).want(t, 0)
	old.point()
	a := startOn(t, old.store, brokertest.LoopbackOptions{})
	a.archive("restore --topic orders -y").want(t, 0, "with the offsets of 1 group")
	old.produce("orders", numbered(10, 13)).want(t, 0)
	old.run("topic create rest -p 1").want(t, 0)
	last := old.point()

	done := a.archive("restore --all --skip-existing -y --point " + last.Point)
	done.want(t, 0, "left out: orders: it exists here, as an older copy that lacks the newest")
	// The share group has offsets only in the topic that is left out.
	done.want(t, 0, "with the offsets of 0 groups")
}

func TestArchive_AListOfSeveralNamesTheirTopics(t *testing.T) {
	t.Parallel()
	first := startArchived(t)
	first.point()
	second := startOn(t, first.store, brokertest.LoopbackOptions{})
	second.run("topic create clicks -p 1").want(t, 0)
	second.archive("init --beside").want(t, 0)
	second.point()
	out := first.alone("list").want(t, 0, "NEWEST POINT").out
	if !regexp.MustCompile(`(?s) ago .* orders\n.* ago .* clicks\n`).MatchString(out) {
		t.Error(out)
	}
	first.archive("list -O json").want(t, 0, "largest_topics", "clicks")
}
