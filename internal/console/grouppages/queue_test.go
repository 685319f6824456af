package grouppages_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/console/consoletest"
)

func TestPages_ShowAQueue(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Set: []string{"group.share.max.record.lock.duration.ms=600000",
		"group.share.record.lock.duration.ms=600000"}})
	d.topic("jobs")
	offsets := kadm.Offsets{}
	offsets.AddOffset("jobs", 0, 0, -1)
	d.Await("the group is created", func() bool {
		_, err := d.Admin.AlterShareGroupOffsets(t.Context(), "workers", offsets)
		return err == nil
	})
	const page = "/group?name=workers"
	d.shows(page, "nobody takes 10 records", "unfinished record 10d", "none: records that fail are dropped", "Resend dead letters")

	cl := d.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(3), kgo.ShareMaxRecordsStrict())
	// The third record is left in the client's buffer, because a poll that empties the buffer may start another
	// fetch before it returns.
	records := cl.PollRecords(t.Context(), 2).Records()
	records[0].Ack(kgo.AckReject)
	d.must(cl.FlushAcks(t.Context()))
	d.shows(page, "Waiting for a worker 7", "In flight with 1 worker 2", "Dropped: 1 record",
		"The oldest of 9 unfinished records", "Workers")
	d.shows("/groups?show=share", "workers", "2 in flight", "dropped", "old jobs")

	d.must(setLetters(d, "workers", "dlq.missing"))
	records[1].Ack(kgo.AckReject)
	d.shows(page, "The queue is stuck", "it does not exist", "Create or repair", "1 not written yet")
	d.shows("/groups", "stuck")
	_, err := d.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{config.DeadLettersKey: new("true")}, "dlq.missing")
	d.must(err)
	d.shows(page, "Dead letters 1", "Redeliveries 0", "Expired locks 0")
	d.shows("/groups", "1 dead letter so far")
}

// A failover or a restore brings the dead letters, but not the group's total.
func TestPages_CountTheDeadLettersInTheTopic(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{})
	d.topic("jobs")
	_, err := d.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{config.DeadLettersKey: new("true")}, "dlq.jobs")
	d.must(err)
	letter := &kgo.Record{Topic: "dlq.jobs", Value: []byte("job")}
	for name, value := range map[string]string{"group": "workers", "topic": "jobs", "partition": "0", "offset": "0"} {
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(value)})
	}
	d.must(d.Client.ProduceSync(t.Context(), letter).FirstErr())
	offsets := kadm.Offsets{}
	offsets.AddOffset("jobs", 0, 0, -1)
	d.Await("the group is created", func() bool {
		_, err := d.Admin.AlterShareGroupOffsets(t.Context(), "workers", offsets)
		return err == nil
	})
	d.must(setLetters(d, "workers", "dlq.jobs"))
	d.shows("/group?name=workers", "Dead letters 0", "Dead letters that are not resent: 1", "In the dead letter topic: 1, because",
		"Expired from the dead letter topic: 0")
}

func TestPages_CallAnUpperBoundThat(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{})
	d.topic("jobs")
	offsets := kadm.Offsets{}
	offsets.AddOffset("jobs", 0, 0, -1)
	d.Await("the group is created", func() bool {
		_, err := d.Admin.AlterShareGroupOffsets(t.Context(), "workers", offsets)
		return err == nil
	})
	d.must(setOnGroup(d, "workers", config.ShareIsolationKey, "read_committed"))
	cl := d.client(kgo.TransactionalID("shop"))
	d.must(cl.BeginTransaction())
	d.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs"}).FirstErr())
	offsets.AddOffset("jobs", 0, 3, -1)
	_, err := d.Admin.DeleteRecords(t.Context(), offsets)
	d.must(err)
	d.shows("/group?name=workers", "Waiting for a worker at most 8", "Expired unfinished at most 3",
		"At most 3 records deleted", "up to 8 records")
	d.shows("/groups", "at most 8", "may have expired")
}

func TestPages_NameTheLimitThatJobsWaitBehind(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{})
	d.topic("jobs")
	d.must(setOnGroup(d, "workers", config.ShareInFlightKey, "100"))
	d.must(setOnGroup(d, "workers", config.ShareResetKey, "earliest"))
	for range 100 {
		d.must(d.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs"}).FirstErr())
	}
	d.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(100), kgo.ShareMaxRecordsStrict()).
		PollRecords(t.Context(), 1)
	d.shows("/group?name=workers", "New jobs wait, because", config.ShareInFlightKey)
}

func setLetters(d fixture, group, topic string) error {
	return setOnGroup(d, group, config.DeadLetterTopicKey, topic)
}

func setOnGroup(d fixture, group, key, value string) error {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}
	answer, err := q.RequestWith(d.t.Context(), d.Client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(answer.Resources[0].ErrorCode)
}
