//go:build unix

package cli_test

import (
	"errors"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/resend"
	"holdfast/tests/harness/brokertest"
)

func TestDeadLetters_TheGuide(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	p.run("topic create jobs -p 1").want(t, 0)
	p.run("group seek audit --topic jobs --to start --execute").want(t, 0)
	p.produce("jobs", "2\nseven\n3\n").want(t, 0)
	g := readGuide(p, "queues.md#dead-letters")
	g.here = strings.NewReplacer("127.0.0.1:9092", p.Addresses[0], "factor 3", "factor 1") // the guide uses three brokers
	g.run(2)
	work := func(line, n string) result {
		return hf(t, "", "consume", "jobs", "--share-group", "workers", "--exec", line, "-n", n, "-b", p.Addresses[0])
	}
	work("grep -q '[0-9]'", "7").want(t, 0, "released after attempt 5")
	p.awaitSays("group describe workers -O jsonl", `"dead_letters":1`)
	g.run(3)
	work("cat", "1").want(t, 0).prints(t, "seven")
	done := decoded[resend.Report](t, p.run("group resend workers -O json").want(t, 0))
	if done.Jobs != 0 || done.SentBefore != 1 {
		t.Errorf("%+v", done)
	}
}

// A resent record that fails again can be resent again, even from a dead letter topic that the group no longer
// uses.
func TestDeadLetters_AgainAndAgain(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "again"}
	q.fill(1)
	q.run("group", "resend", q.name).want(t, 1, "--from")
	q.run("topic", "create", "dlq.again", "--set", "errors.deadletterqueue.group.enable=true").want(t, 0)
	q.run("group", "config", "set", q.name, "errors.deadletterqueue.topic.name=dlq.again").want(t, 0)
	q.answer(kgo.AckReject).Close()
	q.run("group", "resend", q.name).want(t, 2, "To send:         1", "--yes")
	for _, wrong := range []string{"--since=", "--topic=", "--cause=bored", "--until=yesterday", "--since=1700000000"} {
		q.run("group", "resend", q.name, "-y", wrong).want(t, 2)
	}
	q.run("group", "resend", q.name, "-y", "--cause", "exhausted").want(t, 0, "Not picked:      1")
	q.run("group", "resend", q.name, "-y", "--since", "-2h", "--until", "-1h").want(t, 0, "Not picked:      1")
	q.run("group", "resend", q.name, "-y", "--topic", "other").want(t, 0, "Not picked:      1", "no job was sent")
	q.run("group", "resend", "misspelt", "-y", "--from", "dlq.again").want(t, 0, "has no dead letters of group misspelt")
	q.run("group", "resend", q.name, "-y", "--to", "dlq.again").want(t, 11, "name a retry topic")
	q.run("group", "resend", q.name, "-y", "--topic", q.name, "--cause", "rejected", "--since", "-1h").want(t, 0, "sent 1 job")
	q.run(q.worker("--exec", "false", "-n", "5")...).want(t, 0)
	await(t, "the second letter is written", func() bool { return q.described().Queue.DeadLetters == 2 })
	q.run("group", "config", "set", q.name, "--delete", "errors.deadletterqueue.topic.name").want(t, 0)
	q.run("group", "resend", q.name, "-y", "--from", "dlq.again", "--cause", "exhausted").want(t, 0, "sent 1 job")
	q.wantFigures(lag.ShareStats{Waiting: 1, DeadLetters: 2, Attempts: lag.Attempts{Redeliveries: 4}})

	q.run("group", "config", "set", q.name, "errors.deadletterqueue.topic.name=dlq.again",
		"errors.deadletterqueue.copy.record.enable=false").want(t, 0)
	q.run(q.worker("--exec", "false", "-n", "5")...).want(t, 0)
	await(t, "the third letter is written", func() bool { return q.described().Queue.DeadLetters == 3 })
	q.run("group", "resend", q.name, "-y").want(t, 11, "Sent before:     2", "no-body")
}

func TestDeadLetters_ATopicThatRefusesIsNamedWithItsCure(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	p.run("topic create dlq.bad --set cleanup.policy=compact --set durability=page-cache").want(t, 0)
	const set = "group config set workers errors.deadletterqueue.topic.name=dlq.bad"
	said := p.run(set+" --dry-run").want(t, 0, "does not take them", "compacted", "power cut").err
	for _, fix := range regexp.MustCompile("`holdfast (.*)`").FindAllStringSubmatch(said, -1) {
		p.run(fix[1]).want(t, 0)
	}
	if r := p.run(set).want(t, 0); strings.Contains(r.err, "warning") {
		t.Errorf("after the cures: %s", r.err)
	}
	p.run("group seek workers --share --topic dlq.bad --to start --execute").want(t, 0)
	p.run(set).want(t, 0, "round for ever")
}

func TestDeadLetters_AMirrorIsNamed(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.run("topic create dlq.jobs --set errors.deadletterqueue.group.enable=true").want(t, 0)
	s.new.mirror("create old --topics dlq.jobs --yes").want(t, 0)
	s.new.Await("the mirror is named", func() bool {
		return strings.Contains(s.new.run("group config set workers errors.deadletterqueue.topic.name=dlq.jobs").err, "it is a mirror")
	})
}

func TestDeadLetters_TheDoctorNamesADeletedTopic(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "bereft"}
	q.fill(1)
	const fix = "topic create dlq.bereft --set errors.deadletterqueue.group.enable=true"
	isNamed := func() bool {
		return strings.Contains(q.run("doctor", "--topic", q.name, "-O", "json").out, "dead-letters-missing")
	}
	q.run(strings.Fields(fix)...).want(t, 0)
	q.run("group", "config", "set", q.name, "errors.deadletterqueue.topic.name=dlq.bereft").want(t, 0)
	q.take("1")
	if isNamed() {
		t.Error("a topic that exists is said to be missing")
	}
	q.run("topic", "delete", "dlq.bereft", "--yes").want(t, 0)
	out := q.run("doctor", "--topic", q.name).out
	if !isNamed() || strings.Contains(out, fix) || !strings.Contains(out, "holdfast topic undelete dlq.bereft") {
		t.Fatal(out)
	}
	q.run("topic", "undelete", "dlq.bereft").want(t, 0)
	if isNamed() {
		t.Error("the cure has not helped")
	}
}

func TestDeadLetters_TheFixInTheDoctorsGuide(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/findings.md")
	if err != nil {
		t.Fatal(err)
	}
	row := regexp.MustCompile("(?m)^\\| `no-dead-letters` (.*)").FindSubmatch(page)[1]
	q := queue{t, broker(t), "doctored"}
	q.fill(1)
	for _, fix := range regexp.MustCompile("`(.*?)`").FindAllSubmatch(row, -1) {
		line := strings.NewReplacer("dlq.T", "dlq.doctored", " G ", " doctored ").Replace(string(fix[1]))
		if r := q.run(strings.Fields(line)...).want(t, 0); strings.Contains(r.err, "will refuse") {
			t.Fatal(r.err)
		}
	}
	q.answer(kgo.AckReject).Close()
	q.wantFigures(lag.ShareStats{DeadLetters: 1})
}

func TestDeadLetters_NoneIsSentThatTheGroupWouldSkip(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "skipping"}
	q.rejectOne()
	q.run("group", "delete", q.name, "--yes").want(t, 0)
	q.run("group", "config", "set", q.name, "errors.deadletterqueue.topic.name=dlq.skipping").want(t, 0)
	said := q.run("group", "resend", q.name, "-y").want(t, 11, "To send:         0", "would-skip").out
	q.run("group", "config", "set", q.name, "share.auto.offset.reset=earliest").want(t, 0)
	q.run("group", "resend", q.name, "--dry-run").want(t, 0, "To send:         1")
	q.run("group", "config", "set", q.name, "share.auto.offset.reset=latest").want(t, 0)
	if strings.Contains(said, "group seek") {
		t.Errorf("it advises a seek, which could skip jobs that wait: %s", said)
	}
	// start at the end, as a new share consumer would
	q.run("group", "seek", q.name, "--share", "--topic", q.name, "--to", "end", "--execute").want(t, 0)
	q.run("group", "describe", q.name).want(t, 0, "Dead letters:    0", "  In the topic:  1, because", "  Not resent:    1")
	if out := q.run("doctor", "--topic", q.name).out; !strings.Contains(out, "1 dead letter is left") {
		t.Errorf("the doctor omits a dead letter that the group's total lacks: %s", out)
	}
	q.run("group", "resend", q.name, "-y").want(t, 0, "sent 1 job")
	if got := q.take("1"); got[0][0] != 1 {
		t.Errorf("the worker gets %v", got)
	}
}

// rejectOne produces one record and rejects it, leaving an empty share group with one dead letter.
func (q queue) rejectOne() {
	q.t.Helper()
	q.fill(1)
	q.run("topic", "create", "dlq."+q.name, "--set", "errors.deadletterqueue.group.enable=true").want(q.t, 0)
	q.run("group", "config", "set", q.name, "errors.deadletterqueue.topic.name=dlq."+q.name).want(q.t, 0)
	q.answer(kgo.AckReject).Close()
	await(q.t, "the letter is written", func() bool { return q.described().Queue.DeadLetters == 1 })
}

func TestDeadLetters_AResendCreatesNothingBesideMirrors(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	queue{t, s.old.Addresses[0], "jobs"}.rejectOne()
	s.new.mirror("create old --topics jobs,dlq.jobs --yes").want(t, 0)
	s.new.run("group config set jobs share.auto.offset.reset=earliest").want(t, 0)
	s.new.awaitSays("consume dlq.jobs -o :end -f %o=%v", "0=")
	s.new.run("group resend jobs --from dlq.jobs --yes").want(t, 1, "it is a mirror")

	s.new.run("topic create dlq.own").want(t, 0)
	s.new.produce("dlq.own -H __dlq.errors.topic=jobs -H __dlq.errors.partition=0 -H __dlq.errors.offset=0 -H __dlq.errors.group=jobs",
		"job\n").want(t, 0)
	s.new.run("group resend jobs --from dlq.own --yes").want(t, 11, "To send:         0", "it is a mirror")
	if topics := s.new.run("topic list").want(t, 0).out; strings.Contains(topics, "holdfast-resent") {
		t.Error(topics)
	}
}

func TestDeadLetters_TheDeletionOfTheirTopicNamesTheGroups(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "bereft"}
	q.rejectOne()
	q.run("topic", "delete", "dlq.bereft", "--dry-run").want(t, 0, "dead letter topic of", "stay unfinished")
}

func TestDeadLetters_ThoseThatAreLeftAndExpiredAreCounted(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "expiring"}
	q.rejectOne()
	described := q.run("group", "describe", q.name).want(t, 0, "  Not resent:    1", "  Expired:       0").out
	if strings.Contains(described, "In the topic") {
		t.Error(described)
	}
	if out := q.run("doctor", "--topic", q.name).out; !strings.Contains(out, "1 dead letter is left") {
		t.Error(out)
	}
	q.run("group", "resend", q.name, "-y").want(t, 0, "sent 1 job")
	q.run("group", "describe", q.name).want(t, 0, "  Not resent:    0")
	q.run(q.worker("--exec", "false", "-n", "5")...).want(t, 0)
	await(t, "the second letter is written", func() bool { return q.described().Queue.DeadLetters == 2 })
	q.run("topic", "trim", "dlq.expiring", "-p", "0", "-o", "2", "-y").want(t, 0)
	const expired = "2 dead letters, of which 1 had not been resent"
	q.run("group", "describe", q.name).want(t, 0, expired)
	q.run("group", "resend", q.name, "-y").want(t, 0, expired, "raise retention.ms")
	if out := q.run("doctor", "--topic", q.name, "-O", "json").out; !strings.Contains(out, "dead-letters-expired") {
		t.Error(out)
	}
}

func TestDeadLetters_AnAbortedJobIsMarkedAndNotResent(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "aborted"}
	q.run("topic", "create", q.name, "-p", "1").want(t, 0)
	q.run("topic", "create", "dlq.aborted", "--set", "errors.deadletterqueue.group.enable=true").want(t, 0)
	q.run("group", "config", "set", q.name, "errors.deadletterqueue.topic.name=dlq.aborted").want(t, 0)
	cl, err := kgo.NewClient(kgo.SeedBrokers(q.addr), kgo.TransactionalID(q.name))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	job := &kgo.Record{Topic: q.name, Value: []byte("job")}
	err = errors.Join(cl.BeginTransaction(), cl.ProduceSync(t.Context(), job).FirstErr(), cl.EndTransaction(t.Context(), kgo.TryAbort))
	if err != nil {
		t.Fatal(err)
	}
	q.answer(kgo.AckReject).Close()
	await(t, "the letter is written", func() bool { return q.described().Queue.DeadLetters == 1 })
	q.run("consume", "dlq.aborted", "-o", ":end", "-f", "jsonl").want(t, 0, "__dlq.errors.transactional", "__dlq.errors.timestamp",
		strconv.FormatInt(job.Timestamp.UnixMilli(), 10))
	q.run("group", "resend", q.name, "-y").want(t, 11, "uncommitted")
	q.run("group", "resend", q.name, "-y", "--force").want(t, 0, "sent 1 job")
}
