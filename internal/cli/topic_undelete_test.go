package cli_test

import (
	"encoding/json"
	"strings"
	"testing"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
)

// keepingBroker starts a broker with two records in topic orders, and returns a function that runs command lines
// against it.
func keepingBroker(t *testing.T) (at func(line string) result, addr, secret string) {
	t.Helper()
	addr, secret = realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "offsets.topic.num.partitions", Value: "1"}, config.Setting{Key: config.PurgeFillKey, Value: "98"})
	at = func(line string) result { return hf(t, "first\nsecond\n", append(strings.Fields(line), "-b", addr)...) }
	at("topic create orders -p 1 -s max.message.bytes=5000").want(t, 0)
	at("produce orders").want(t, 0)
	return at, addr, secret
}

func deletedIn(t *testing.T, at func(string) result) (list []reassignment.DeletedTopic) {
	t.Helper()
	if err := json.Unmarshal([]byte(at("topic list --deleted -O json").want(t, 0).out), &list); err != nil {
		t.Fatal(err)
	}
	return list
}

// A deleted topic keeps its directories, so a new topic of its name gets others.
func TestTopicDescribe_ShowsTheDirectory(t *testing.T) {
	t.Parallel()
	at, _, _ := keepingBroker(t)
	at("topic describe orders").want(t, 0, "DIRECTORY", " orders-0\n")
	at("topic delete orders --yes").want(t, 0)
	at("topic create orders -p 1").want(t, 0)
	at("produce orders").want(t, 0)
	var described []struct{ ID string }
	if err := json.Unmarshal([]byte(at("topic describe orders -O json").want(t, 0).out), &described); err != nil {
		t.Fatal(err)
	}
	directory := "orders~" + described[0].ID + "-0"
	at("topic describe orders").want(t, 0, " "+directory+"\n")
	at("topic describe orders -O json").want(t, 0, `"directory": "`+directory+`"`)
}

func TestTopicUndelete_BringsEverythingBack(t *testing.T) {
	t.Parallel()
	at, addr, _ := keepingBroker(t)
	at("group seek billing --to 1 --topic orders --execute").want(t, 0)
	at("topic delete orders").want(t, 2, "on "+addr+" can be undone for 1d,")
	at("topic delete orders --yes").want(t, 0, "orders: deleted (kept until 2", "topic undelete orders -b "+addr)
	at("topic list --deleted -O wide").want(t, 0, "KEPT-UNTIL", "orders", "ANONYMOUS")
	at("topic list --deleted -O yaml ord*").want(t, 0, "topic: orders")
	if r := at("topic list").want(t, 0); strings.Contains(r.out, "orders") {
		t.Errorf("it is listed: %s", r.out)
	}
	if r := at("group describe billing"); strings.Contains(r.out, "COMMITTED") {
		t.Errorf("its offsets are listed: %s", r.out)
	}
	hf(t, "", "__complete", "topic", "undelete", "-b", addr, "or").want(t, 0, "orders\n")
	at("topic undelete order").want(t, 1, "is called order", "topic list -b "+addr+" --deleted")
	at("topic undelete orders --dry-run").want(t, 0, "orders: would-undelete")
	at("topic undelete orders").want(t, 0, "orders: undeleted (1 partition,")
	at("topic undelete orders").want(t, 1, "no deleted topic")
	at("topic describe orders -O json").want(t, 0, "5000")
	at("consume orders -o start -n 2").want(t, 0, "first", "second")
	at("group seek billing --to start --topic orders -O json").want(t, 0, `": 1,`)
}

func TestTopicUndelete_TheNameWasUsed(t *testing.T) {
	t.Parallel()
	at, _, _ := keepingBroker(t)
	at("topic delete orders --yes").want(t, 0)
	at("topic create orders -p 2").want(t, 0)
	if r := at("topic undelete orders").want(t, 1, "TOPIC_ALREADY_EXISTS", "--as"); strings.Contains(r.err, "--if-not-exists") {
		t.Errorf("it advises a flag of another command: %s", r.err)
	}
	at("topic undelete orders --as a/b").want(t, 1, "INVALID_TOPIC")
	first := deletedIn(t, at)[0].ID
	at("topic undelete orders").want(t, 1, "topic delete orders -b", first+" --force", first+" --as orders-old")
	at("topic delete orders --yes -O json").want(t, 0, `"kept_until_ms"`, " --id")
	at("topic undelete orders --as later").want(t, 0, "2 deleted topics are called orders", "later: undeleted (2 partitions")
	at("topic undelete orders").want(t, 1, "--force")
	at("topic undelete orders --force --id="+first).want(t, 0, "orders: undeleted (1 partition,")
	at("consume orders -o start -n 2").want(t, 0, "first", "second")
}

func TestTopicPurge_KeepsNothing(t *testing.T) {
	t.Parallel()
	at, _, _ := keepingBroker(t)
	for range 3 {
		at("topic delete orders --yes").want(t, 0)
		at("topic create orders -p 1").want(t, 0)
	}
	at("topic delete orders --now").want(t, 2, "cannot be undone")
	at("topic delete orders --now --yes").want(t, 0, "orders: deleted on", "still kept", "topic purge orders")
	at("topic create orders -p 1").want(t, 0)
	before := deletedIn(t, at)
	at("topic purge orders").want(t, 2, "Purging 3 deleted topics", "cannot be undone")
	at("topic purge orders --dry-run").want(t, 0, "orders: would-purge")
	at("topic purge orders other --yes").want(t, 1, "is called other")
	at("topic purge x* --yes").want(t, 1, "matches x*")
	at("topic purge orders --yes --id=").want(t, 2, "expected the id")
	at("topic purge orders --yes --id="+before[1].ID).want(t, 0, "orders: purged")
	if left := deletedIn(t, at); len(left) != 2 || left[0].ID != before[0].ID || left[1].ID != before[2].ID {
		t.Fatalf("of %v, %v are left", before, left)
	}
	at("topic purge o* --yes").want(t, 0, "orders: purged")
	at("topic list orders").want(t, 0)
	at("cluster config set topic.delete.retention.ms=0").want(t, 0)
	at("topic delete orders --yes").want(t, 0, "The deletion is final: topic.delete.retention.ms is 0", "orders: deleted on")
	at("topic undelete orders").want(t, 1, "are final: topic.delete.retention.ms is 0")
}

func TestTopicDelete_WithoutRightsToTheCluster(t *testing.T) {
	t.Parallel()
	at, _, secret := keepingBroker(t)
	at("acl create ANONYMOUS --allow delete,describe-configs --topic orders -X broker.secret.file="+secret).want(t, 0)
	at("cluster config set security.mode=enforce -X broker.secret.file="+secret).want(t, 0)
	at("topic delete orders").want(t, 2, "may be final")
	at("topic delete orders --yes").want(t, 0, "orders: deleted on")
	at("topic undelete orders").want(t, 1, "CLUSTER_AUTHORIZATION_FAILED")
	at("acl create ANONYMOUS --allow alter --cluster -X broker.secret.file="+secret).want(t, 0)
	at("topic undelete orders").want(t, 1, "CREATE permission on")
	at("acl create ANONYMOUS --allow create,read --topic orders -X broker.secret.file="+secret).want(t, 0)
	at("topic undelete orders").want(t, 0)
}

func TestTopicUndelete_OnKafka(t *testing.T) {
	t.Parallel()
	_, addr := fake(t, "a", "b")
	at := func(line string) result { return hf(t, "", append(strings.Fields(line), "-b", addr)...) }
	at("topic delete a").want(t, 2, "cannot be undone")
	at("topic delete a b --now --yes").want(t, 0, "a: deleted on", "b: deleted on")
	at("topic list --deleted -O json").want(t, 0, "[]", "is not Holdfast")
	at("topic undelete a").want(t, 1, "is not Holdfast")
	at("topic purge a --yes").want(t, 1, "is not Holdfast")
}
