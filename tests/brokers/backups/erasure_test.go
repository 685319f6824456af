package backups_test

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/config"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/ops"
	"holdfast/internal/ops/eraser"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// private is the value that these tests erase.
const private = "PRIVATE"

// startForErasure starts a cluster in which deleted files, restore points and deleted topics go within seconds.
func startForErasure(t *testing.T, brokers int) fixture.ArchiveCluster {
	v := startTieredRig(t, brokers, "log.retention.check.interval.ms", "1000", "log.segment.delete.delay.ms", "500",
		"log.cleaner.backoff.ms", "200", "topic.delete.retention.ms", "0", "archive.interval.ms", "3000")
	setForAll(v, config.ArchiveHistoryKey, "3000")
	return v
}

func callErasure(v fixture.ArchiveCluster, topic string, cutOff kafka.Timestamp, step erasure.Step) erasure.Report {
	v.T.Helper()
	r, err := ops.CallErasure(v.T.Context(), &ops.Conn{Client: v.Admin}, erasure.Call{Topic: topic, CutOff: cutOff, Step: step})
	v.Must(err)
	return r
}

// erase makes the calls of `topic erase` for a topic with one partition. A cut-off of 0 means now.
func erase(v fixture.ArchiveCluster, topic string, cutOff kafka.Timestamp) erasure.Report {
	v.T.Helper()
	begun := callErasure(v, topic, cutOff, erasure.Begin)
	if begun.IsCompacted {
		_, end := v.Ends(topic)
		replicas := map[plan.Replica]int64{}
		for _, id := range v.Metadata().TopicByName(topic).Partitions[0].ISR {
			replicas[plan.Replica{Broker: int32(id)}] = end
		}
		_, err := plan.AskReplicas(v.T.Context(), v.Admin, topic, operation.Compact, replicas)
		v.Must(err)
		<-time.After(time.Second)
	}
	return callErasure(v, topic, begun.CutOff, erasure.Finish)
}

func placesOf(r erasure.Report, kind erasure.Kind) []erasure.Place {
	return slices.DeleteFunc(slices.Clone(r.Places), func(p erasure.Place) bool { return p.Kind != kind })
}

// awaitErased repeats the erasure until nothing is left. No file may have the private value then.
func awaitErased(v fixture.ArchiveCluster, topic string, cutOff kafka.Timestamp) {
	v.T.Helper()
	deadline := time.Now().Add(time.Minute)
	for r := erase(v, topic, cutOff); len(r.Places)+len(r.Unknown) > 0; r = erase(v, topic, r.CutOff) {
		if time.Now().After(deadline) {
			v.T.Fatalf("after a minute, places = %+v and unknown = %q, want neither", r.Places, r.Unknown)
		}
		<-time.After(time.Second)
	}
	if files := filesWithPrivate(v); len(files) > 0 {
		v.T.Fatalf("nothing is said to be left, but %q have the value", files)
	}
}

// filesWithPrivate searches the store, and what a power cut would leave of the disks.
func filesWithPrivate(v fixture.ArchiveCluster) (files []string) {
	disks := map[string]*vfs.Mem{"store": v.Store.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})}
	for _, b := range v.Brokers {
		disks[b.Host] = b.Env.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashDrop})
	}
	for host, disk := range disks {
		for dirs := []string{"/"}; len(dirs) > 0; dirs = dirs[1:] {
			entries, err := disk.ReadDir(dirs[0])
			v.Must(err)
			for _, e := range entries {
				name := path.Join(dirs[0], e.Name)
				if e.IsDir {
					dirs = append(dirs, name)
					continue
				}
				content, err := vfs.ReadFile(disk, name, 1<<30)
				v.Must(err)
				if bytes.Contains(content, []byte(private)) {
					files = append(files, host+":"+name)
				}
			}
		}
	}
	return files
}

func putKeyed(v fixture.ArchiveCluster, topic, key, value string) {
	v.T.Helper()
	v.PutRecord(&kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)})
}

func purge(v fixture.ArchiveCluster, topic string) {
	v.T.Helper()
	_, err := kadm.NewClient(v.Admin).DeleteTopic(v.T.Context(), topic)
	v.Must(err)
}

func TestErasure_ListsSetAsideDirectoriesAndDeletesNone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		v.Topic("orders", 1)
		v.Topic("other", 1)
		putKeyed(v, "orders", "ann", private)
		disk, uuid := v.Brokers[0].Env.Disk, kafka.TopicID{1}
		setAside := func(topic string) (dirs []string) {
			id := v.PartitionID(topic, 0).TopicID
			for _, name := range []string{fmt.Sprintf("%s-0.%s-damaged", id, uuid), fmt.Sprintf("%s-0.%s-stray", topic, uuid),
				fmt.Sprintf("holdfast.kept/%s-0.%s.1.5", topic, id), fmt.Sprintf("holdfast.kept/%s-0.tail.%s.0.1.2-5.crash", topic, id)} {
				dir := path.Join(brokertest.DataDir, name)
				v.Must(disk.MkdirAll(dir))
				v.Must(vfs.WriteFile(disk, path.Join(dir, fmt.Sprintf("%020d.log", 0)), []byte("records")))
				dirs = append(dirs, dir)
			}
			return dirs
		}
		dirs := setAside("orders")
		setAside("other")
		slices.Sort(dirs)
		wantListed := func() {
			t.Helper()
			var listed []string
			for _, p := range placesOf(erase(v, "orders", 0), erasure.SetAside) {
				listed = append(listed, strings.Fields(p.Detail)[0])
			}
			if !slices.Equal(listed, dirs) {
				t.Fatalf("set-aside places = %q, want %q", listed, dirs)
			}
		}
		v.MustTrim("orders", 1)
		wantListed()
		wantListed() // The first erasure has deleted none.
		purge(v, "orders")
		<-time.After(5 * time.Second) // The broker's own upkeep deletes the damaged directory.
		dirs = slices.DeleteFunc(dirs, func(dir string) bool { return strings.HasSuffix(dir, "-damaged") })
		wantListed()
		for _, dir := range dirs {
			if entries, err := disk.ReadDir(dir); len(entries) != 1 {
				t.Fatalf("%s has %v (%v) after the erasure, want its file", dir, entries, err)
			}
			v.Must(disk.RemoveAll(dir))
		}
		awaitErased(v, "orders", 0)
	})
}

// wantHeldUp runs an erasure twice, and demands that compaction is listed as held up, and has removed nothing.
func wantHeldUp(v fixture.ArchiveCluster, topic, why string) erasure.Report {
	v.T.Helper()
	before := v.Records(topic)
	r := erase(v, topic, 0)
	<-time.After(20 * time.Second)
	r = erase(v, topic, r.CutOff)
	if places := placesOf(r, erasure.Uncompacted); len(places) != 1 || !strings.Contains(places[0].Suspended, why) {
		v.T.Errorf("places = %+v, want a replica that is held up by %q", r.Places, why)
	}
	if after := v.Records(topic); !slices.Equal(after, before) || len(before) != 2 {
		v.T.Errorf("records after the erasure = %q, want both of %q", after, before)
	}
	return r
}

func TestErasure_ObeysDeletionPaused(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		setForAll(v, config.DeletionPausedKey, "true")
		v.Topic("orders", 1, "cleanup.policy", "compact")
		v.Topic("expiring", 1, "retention.ms", "1000")
		putKeyed(v, "orders", "ann", private)
		putKeyed(v, "orders", "ann", "new")
		putKeyed(v, "expiring", "ann", "old")
		first := v.Point()
		r := wantHeldUp(v, "orders", config.DeletionPausedKey)
		erase(v, "expiring", 0)
		if records := v.Records("expiring"); len(records) != 1 {
			t.Errorf("records past their retention = %q, want one still", records)
		}
		if oldest := v.Points()[0].Point; oldest > first.Point {
			t.Errorf("oldest restore point = %s, want %s still", oldest, first.Point)
		}
		setForAll(v, config.DeletionPausedKey, "false")
		awaitErased(v, "orders", r.CutOff)
	})
}

func TestErasure_FinishesATrimDuringAPause(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		v.Topic("orders", 1, config.ArchiveEnableKey, "false")
		putKeyed(v, "orders", "ann", private)
		v.MustTrim("orders", 1)
		setForAll(v, config.DeletionPausedKey, "true")
		awaitErased(v, "orders", 0)
	})
}

func TestErasure_ObeysThePauseAfterARestore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		v.Topic("orders", 1, "cleanup.policy", "compact")
		putKeyed(v, "orders", "ann", private)
		v.AwaitRestore(v.BeginRestore(fixture.RestoreAs("orders", "copy", v.Point().Point)))
		putKeyed(v, "copy", "ann", "new")
		wantHeldUp(v, "copy", "restore")
	})
}

func TestErasure_ABrokerThatIsDownMakesItUnknown(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 3)
		v.CreateOn(v.Admin, "orders", 1, "2", 1, 2, 3)
		putKeyed(v, "orders", "ann", private)
		<-time.After(time.Second)
		v.Brokers[2].Kill(1)
		v.AwaitISR(v.Admin, "orders", 0, 2)
		v.MustTrim("orders", 1)
		r := erase(v, "orders", 0)
		<-time.After(20 * time.Second)
		r = erase(v, "orders", r.CutOff)
		if len(r.Unknown) != 1 || !strings.HasPrefix(r.Unknown[0], "broker 3: ") {
			t.Errorf("unknown = %q, want only broker 3", r.Unknown)
		}
		v.StartAll()
		awaitErased(v, "orders", r.CutOff)
	})
}

func TestErasure_TellsPurgedTopicsApart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		setForAll(v, config.ArchiveHistoryKey, "3600000")
		v.Topic("other", 1)
		putKeyed(v, "other", "bob", "public")
		v.Point()
		purge(v, "other")
		v.Topic("orders", 1, config.ArchiveEnableKey, "false")
		putKeyed(v, "orders", "ann", private)
		v.Point()
		purge(v, "orders")
		awaitErased(v, "orders", 0)
		r := erase(v, "other", 0)
		if places := placesOf(r, erasure.RestorePoints); len(places) != 1 || len(v.Stored(".chunk")) != 1 {
			t.Fatalf("places = %+v beside the chunks %q, want the restore points for one chunk", r.Places, v.Stored(".chunk"))
		}
		setForAll(v, config.ArchiveHistoryKey, "3000")
		awaitErased(v, "other", r.CutOff)
		if chunks := v.Stored(".chunk"); len(chunks) != 0 {
			t.Errorf("chunks = %q, want none", chunks)
		}
	})
}

// A cut-off without offsets would cover what retention deletes later, and so would never be done.
func TestErasure_RecordsOffsetsForATimeThatTheUserChose(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		v.Topic("orders", 1)
		putKeyed(v, "orders", "ann", private)
		v.MustTrim("orders", 1)
		chosen := kafka.Timestamp(time.Now().UnixMilli())
		<-time.After(5 * time.Second)
		erase(v, "orders", chosen)
		v.Produce(v.Admin, "orders", 0, 1, 5)
		v.MustTrim("orders", 3)
		awaitErased(v, "orders", chosen)
	})
}

// The first call needs only the leaders' offsets, so it must neither wait for the disks nor fail with them.
func TestErasure_BeginsWithoutListingDirectories(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		v.Topic("orders", 1)
		putKeyed(v, "orders", "ann", private)
		v.MustTrim("orders", 1)
		heal := v.Brokers[0].Env.Disk.Inject(vfs.Fault{Op: vfs.OpList, Path: "orders-0"})
		cutOff := callErasure(v, "orders", 0, erasure.Begin).CutOff
		if r := callErasure(v, "orders", cutOff, erasure.Check); len(r.Unknown) == 0 {
			t.Errorf("report of a directory that cannot be listed = %+v, want something unknown", r)
		}
		heal()
		if got := v.Metadata().TopicByName("orders").CutOffFrom(cutOff); got == nil || got.Partitions[0].Start != 1 {
			t.Errorf("recorded cut-off = %+v, want the log start 1", got)
		}
	})
}

func abortPrivate(v fixture.ArchiveCluster, topic string) {
	p := v.Producer("shop", kgo.ProducerBatchCompression(kgo.NoCompression()))
	p.Open(private, topic)
	p.MustEnd(kgo.TryAbort)
	<-time.After(time.Second)
}

func TestErasure_TheRemediesEndAbortedRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		v.Topic("orders", 1)
		abortPrivate(v, "orders")
		cutOff := erase(v, "orders", 0).CutOff
		v.Produce(v.Admin, "orders", 0, 0, 3) // These follow the cut-off in the same segment.
		for _, want := range []kafka.Offset{2, 5} {
			r := erase(v, "orders", cutOff)
			if places := placesOf(r, erasure.AbortedRecords); len(places) != 1 || places[0].Offset != want {
				t.Fatalf("places = %+v, want aborted records with a trim to %d", r.Places, want)
			}
			v.MustTrim("orders", int64(want))
		}
		awaitErased(v, "orders", cutOff)
	})
}

// The store never gets aborted records, so an eviction deletes them.
func TestErasure_ListsWhatIsLeftOfEvictedAbortedRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		tieredTopic(v, "orders", 1)
		abortPrivate(v, "orders")
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.MakeEvictable("orders", 0, 5)
		v.Await("the records are evicted", func() bool {
			p, _ := v.Brokers[0].Node.PeekPartition("orders", 0)
			return p.Replica.LocalStart == 5
		})
		r := callErasure(v, "orders", 0, erasure.Check)
		if files := filesWithPrivate(v); len(files) == 0 || len(placesOf(r, erasure.Journal)) != 1 {
			t.Errorf("places = %+v while %q have the value, want the journal in both", r.Places, files)
		}
		awaitErased(v, "orders", 0)
	})
}

func TestErasure_NeedsThePermissionToDeleteAndIsAudited(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 70, Settings: []string{"super.users", "User:root",
			"listeners", "SASL_PLAINTEXT://broker1:9092", "sasl.enabled.mechanisms", "PLAIN", "sasl.plain.without.encryption", "true",
			"listener.name.sasl_plaintext.plain.sasl.jaas.config",
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_root="root" user_ann="ann" user_bob="bob";`}})
		as := func(user string) *ops.Conn {
			return &ops.Conn{Client: f.Client(kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism()))}
		}
		root, ann, bob := as("root").Client, as("ann"), as("bob")
		f.CreateTopic(root, "orders", 1, 1)
		for user, allowed := range map[string]kadm.ACLOperation{"User:ann": kadm.OpDelete, "User:bob": kadm.OpWrite} {
			rule := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(allowed).
				Allow(user).AllowHosts("*")
			created, err := kadm.NewClient(root).CreateACLs(t.Context(), rule)
			f.Must(err)
			f.Must(created[0].Err)
		}
		f.SetSecurityMode(root, "enforce")
		for _, step := range []erasure.Step{erasure.Begin, erasure.Finish, erasure.Check, erasure.PreviewTrim} {
			if _, err := ops.CallErasure(t.Context(), ann, erasure.Call{Topic: "orders", Step: step}); err != nil {
				t.Errorf("%s with the permission to delete: %v, want no error", step, err)
			}
			for name, refused := range map[string]struct {
				conn *ops.Conn
				call erasure.Call
			}{
				"another topic":                {ann, erasure.Call{Topic: "other", Step: step}},
				"only the permission to write": {bob, erasure.Call{Topic: "orders", Step: step}},
				"the form that brokers use":    {bob, erasure.Call{Topic: "orders", Step: step, Metadata: 1}},
			} {
				_, err := ops.CallErasure(t.Context(), refused.conn, refused.call)
				if err == nil || !strings.Contains(err.Error(), "needs the DELETE permission") {
					t.Errorf("%s with %s: %v, want a refusal that names the permission", step, name, err)
				}
			}
		}
		<-time.After(5 * time.Second)
		text, err := vfs.ReadFile(f.Brokers[0].Env.Disk, path.Join(brokertest.DataDir, "audit.log"), 1<<20)
		f.Must(err)
		events := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return !strings.Contains(line, `"erase"`) })
		if len(events) != 1 || !regexp.MustCompile(`User:ann.*"orders".*cut-off=`).MatchString(events[0]) {
			t.Errorf("audit events = %q, want one of User:ann with the topic and the cut-off", events)
		}
	})
}

func TestErasure_ListsKeptEntriesWithCutOrUnknownNames(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		long := strings.Repeat("n", 125) + "-12" + strings.Repeat("n", 121)
		v.Topic(long, 1)
		v.Topic("other", 1)
		id, other := v.PartitionID(long, 0).TopicID, v.PartitionID("other", 0).TopicID
		listed := []string{"backup-2027", "notes", fmt.Sprintf("%.128s.tail.%s.0.1.2-5.crash.unreported", long, id),
			fmt.Sprintf("%.127s_.tail.%s.0.1.2-5.restore", long, id), fmt.Sprintf("%.226s-0.%s.1.5", long, id)}
		unlisted := []string{"metadata.1-000000001234", "metadata.2-00000000abcd.tmp",
			fmt.Sprintf("%.128s.tail.%s.0.1.2-5.crash", long, other)}
		for _, name := range slices.Concat(listed, unlisted) {
			v.Must(v.Brokers[0].Env.Disk.MkdirAll(path.Join(brokertest.DataDir, "holdfast.kept", name)))
		}
		slices.Sort(listed)
		for _, state := range []string{"exists", "is purged"} {
			var got []string
			for _, p := range placesOf(erase(v, long, 0), erasure.SetAside) {
				got = append(got, path.Base(strings.Fields(p.Detail)[0]))
			}
			if !slices.Equal(got, listed) {
				t.Errorf("while the topic %s, set-aside places = %q, want %q", state, got, listed)
			}
			if state == "exists" {
				purge(v, long)
				<-time.After(5 * time.Second)
			}
		}
	})
}

func setPolicy(v fixture.ArchiveCluster, topic, policy string) {
	v.T.Helper()
	answers, err := kadm.NewClient(v.Admin).AlterTopicConfigs(v.T.Context(), brokertest.SetConfigs("cleanup.policy", policy), topic)
	v.Must(err)
	v.Must(answers[0].Err)
	<-time.After(time.Second)
}

func TestErasure_ListsAReplicaThatMissedTheCompactionUntilItIsReplaced(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 3)
		v.CreateOn(v.Admin, "orders", 1, "2", 1, 2, 3)
		putKeyed(v, "orders", "ann", private)
		<-time.After(time.Second)
		v.Brokers[2].Kill(1)
		v.AwaitISR(v.Admin, "orders", 0, 2)
		setPolicy(v, "orders", "compact")
		putKeyed(v, "orders", "ann", "new")
		cutOff := erase(v, "orders", 0).CutOff
		<-time.After(10 * time.Second)
		setPolicy(v, "orders", "delete")
		v.StartAll()
		v.AwaitISR(v.Admin, "orders", 0, 3)
		places := placesOf(erase(v, "orders", cutOff), erasure.StaleReplica)
		if len(places) != 1 || !slices.Equal(places[0].Brokers, []kafka.BrokerID{3}) ||
			!strings.Contains(places[0].Remedy, "--to 1,2 --wait 1h --fewer") {
			t.Fatalf("stale replicas = %+v, want that of broker 3, with a move to the others", places)
		}
		admin := kadm.NewClient(v.Admin)
		for _, replicas := range [][]int32{{1, 2}, {1, 2, 3}} {
			v.Reassign(admin, "orders", replicas...)
			v.AwaitISR(v.Admin, "orders", 0, len(replicas))
		}
		awaitErased(v, "orders", cutOff)
	})
}

func TestErasure_AsksForANewUploadOfATopicThatIsNotCompactedAnyMore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		v.Topic("orders", 1, "segment.ms", "1000", "min.cleanable.dirty.ratio", "0.01")
		putKeyed(v, "orders", "ann", private)
		putKeyed(v, "orders", "bob", strings.Repeat("b", 5000)) // A log that shrinks to half is uploaded again unasked.
		putKeyed(v, "orders", "ann", "new")
		<-time.After(10 * time.Second)
		setPolicy(v, "orders", "compact")
		putKeyed(v, "orders", "eve", "new")
		<-time.After(10 * time.Second)
		setPolicy(v, "orders", "delete")
		if r := callErasure(v, "orders", 0, erasure.Check); len(placesOf(r, erasure.Backup)) != 1 {
			t.Fatalf("places = %+v, want the backup", r.Places)
		}
		awaitErased(v, "orders", 0)
	})
}

func TestErasure_AsksAMemberThatHasBecomeOnlyAController(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 3)
		v.CreateOn(v.Admin, "orders", 1, "1", 1, 2)
		former := v.Brokers[2]
		v.Must(former.Stop())
		kept := path.Join(brokertest.DataDir, "holdfast.kept", fmt.Sprintf("orders-0.%s.1.5", v.PartitionID("orders", 0).TopicID))
		v.Must(former.Env.Disk.MkdirAll(kept))
		former.Roles = "controller"
		v.StartAll()
		<-time.After(5 * time.Second)
		if r := erase(v, "orders", 0); len(r.Places) != 1 || !slices.Equal(r.Places[0].Brokers, []kafka.BrokerID{3}) {
			t.Errorf("places = %+v and unknown = %q, want the directory on member 3", r.Places, r.Unknown)
		}
		v.Must(former.Env.Disk.RemoveAll(kept))
		awaitErased(v, "orders", 0)
	})
}

// The search no longer finds the key then, but the segment still has its value.
func TestErasure_ByKeyCoversATrimThatComesBeforeTheCompaction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startForErasure(t, 1)
		v.Topic("orders", 1, "cleanup.policy", "compact", "min.compaction.lag.ms", "3600000")
		putKeyed(v, "orders", "ann", private)
		run := func(cutOff kafka.Timestamp) eraser.Result {
			r, err := eraser.Run(t.Context(), &ops.Conn{Client: v.Admin, Clock: clock.Real{}}, eraser.Request{
				Call: erasure.Call{Topic: "orders", Step: erasure.Finish, CutOff: cutOff}, Keys: []string{"ann"},
				Confirm: func(eraser.Found) error { return nil }, Compact: func(context.Context) {}})
			v.Must(err)
			return r
		}
		cutOff := run(0).CutOff
		putKeyed(v, "orders", "bob", "stays")
		setPolicy(v, "orders", "delete")
		v.MustTrim("orders", 2)
		if r := run(cutOff); len(r.Hits) != 0 || len(placesOf(r.Report, erasure.TrimmedRecords)) != 1 {
			t.Errorf("result = %+v, want no record of the key, but trimmed records", r)
		}
	})
}
