//go:build rig

package tiering_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/drill"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// readAll writes a last record to every partition, and reads the topic up to those records with franz-go. It checks
// the values and the order, and returns the records without their values. It calls `midway` after half of the offsets.
func (s *stage) readAll(midway func()) sites.Logs {
	cl := s.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	var last []*kgo.Record
	for p := range int32(partitions) {
		last = append(last, &kgo.Record{Topic: topic, Partition: p, Key: []byte("last"), Timestamp: time.Now()})
	}
	must(s.t, s.send(within(s.t), cl, last, false))
	s.ledger.Commit(last, time.Now())

	reader := s.newClient(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond))
	defer reader.Close()
	logs := sites.Logs{}
	for finished := 0; finished < partitions; {
		fetches := reader.PollFetches(within(s.t))
		must(s.t, fetches.Err())
		for _, r := range fetches.Records() {
			p := sites.Partition{Topic: topic, Partition: r.Partition}
			if n := len(logs[p]); n > 0 && logs[p][n-1].Offset >= r.Offset || !bytes.Equal(r.Value, valueOf(r.Key)) {
				s.t.Fatalf("offset %d of %v is out of order, or has a wrong value: %.20q", r.Offset, p, r.Value)
			}
			logs[p] = append(logs[p], withoutValue(r))
			if r.Offset == last[r.Partition].Offset {
				finished++
			}
			if midway != nil && r.Offset > last[r.Partition].Offset/2 {
				midway()
				midway = nil
			}
		}
	}
	return logs
}

// withoutValue returns a copy of a record that does not keep the fetch response in memory.
func withoutValue(r *kgo.Record) *kgo.Record {
	c := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: bytes.Clone(r.Key)}
	for _, h := range r.Headers {
		c.Headers = append(c.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return c
}

// judge requires that `logs` has every record that was committed before the time `by`, and no wrong record.
func (s *stage) judge(logs sites.Logs, by time.Time) drill.Verdict {
	v := s.ledger.Judge(logs, by, by)
	for what, lines := range map[string][]string{"lost": v.Lost, "wrong": v.Wrong} {
		if len(lines) > 0 {
			s.t.Fatalf("%d records are %s, the first of them:\n%s", len(lines), what, strings.Join(lines[:min(len(lines), 10)], "\n"))
		}
	}
	return v
}

// otherClientsRead requires that librdkafka and the Java consumer read exactly the records in `logs`.
func (s *stage) otherClientsRead(logs sites.Logs) {
	count := 0
	for _, records := range logs {
		count += len(records)
	}
	s.prints("librdkafka", logs, exec.CommandContext(within(s.t), "kcat", "-C", "-b", s.brokers.Addr(), "-t", topic, "-e", "-q",
		"-o", "beginning", "-X", "isolation.level=read_committed", "-X", "auto.offset.reset=error", "-X", "check.crcs=true",
		"-f", `CreateTime:%T\tPartition:%p\tOffset:%o\t%k\t%s\n`))
	args := []string{"--bootstrap-server", s.brokers.Addr(), "--topic", topic, "--from-beginning", "--isolation-level", "read_committed",
		"--max-messages", fmt.Sprint(count)}
	for _, field := range []string{"timestamp", "partition", "offset", "key"} {
		args = append(args, "--formatter-property", "print."+field+"=true")
	}
	s.prints("Java", logs, rig.KafkaTool(within(s.t), s.t, "org.apache.kafka.tools.consumer.ConsoleConsumer", args...))
}

// prints runs a consumer that prints records in the format of Kafka's console consumer, and compares them with `logs`.
func (s *stage) prints(client string, logs sites.Logs, cmd *exec.Cmd) {
	began := time.Now()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	read, lines := map[sites.Partition]int{}, bufio.NewScanner(out)
	for lines.Scan() {
		p, timestamp := sites.Partition{Topic: topic}, 0
		_, err := fmt.Sscanf(lines.Text(), "CreateTime:%d\tPartition:%d", &timestamp, &p.Partition)
		if err != nil || read[p] == len(logs[p]) {
			s.t.Fatalf("%s has printed an unexpected line: %.200s", client, lines.Text())
		}
		r := logs[p][read[p]]
		want := fmt.Sprintf("CreateTime:%d\tPartition:%d\tOffset:%d\t%s\t%s", r.Timestamp.UnixMilli(), r.Partition, r.Offset, r.Key,
			valueOf(r.Key))
		if lines.Text() != want {
			s.t.Fatalf("%s has read\n%.100s, want\n%.100s", client, lines.Text(), want)
		}
		read[p]++
	}
	if err := errors.Join(lines.Err(), cmd.Wait()); err != nil {
		s.t.Errorf("%s: %v\n%s", client, err, &stderr)
	}
	for p, records := range logs {
		if read[p] != len(records) {
			s.t.Fatalf("%s has read %d of the %d records of %v\n%s", client, read[p], len(records), p, &stderr)
		}
	}
	s.t.Logf("%s has read all records in %v", client, time.Since(began))
}

// untieredCopy writes the keys and timestamps in `logs` to a single broker without an archive. A record's offset there
// is its index in `logs`.
func (s *stage) untieredCopy(logs sites.Logs) (sites.Holdfast, *kadm.Client) {
	broker := sites.StartHoldfast(s.t, 1)
	cl := rig.NewClient(s.t, broker.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequestTimeoutOverhead(time.Minute))
	rig.CreateTopics(s.t, cl, rig.Topic{Name: topic, Partitions: partitions})
	var copies []*kgo.Record
	for _, records := range logs {
		for _, r := range records {
			copies = append(copies, withoutValue(r))
		}
	}
	must(s.t, cl.ProduceSync(within(s.t), copies...).FirstErr())
	return broker, kadm.NewClient(cl)
}

// compareLookups looks up random times in the tiered topic and in an untiered copy, and returns how many results were
// evicted records. In the local log, a look-up may also find an earlier marker or aborted record, which the copy lacks.
func (s *stage) compareLookups(logs sites.Logs, times int) (evicted int) {
	broker, untiered := s.untieredCopy(logs)
	defer broker.KillAll()
	defer untiered.Close()
	tiered := kadm.NewClient(s.newClient())
	defer tiered.Close()
	localStarts := s.offsets(tiered.ListLocalLogStartOffsets(within(s.t), topic))
	for range times {
		some := logs[sites.Partition{Topic: topic, Partition: s.rng.Int32N(partitions)}]
		at := some[s.rng.IntN(len(some))].Timestamp.UnixMilli() + s.rng.Int64N(3) - 1
		found := s.offsets(tiered.ListOffsetsAfterMilli(within(s.t), at, topic))
		for partition, want := range s.offsets(untiered.ListOffsetsAfterMilli(within(s.t), at, topic)) {
			got, records := found[partition], logs[sites.Partition{Topic: topic, Partition: partition}]
			index, isRecord := slices.BinarySearchFunc(records, got.Offset, func(r *kgo.Record, o int64) int { return int(r.Offset - o) })
			isEvicted := got.Offset < localStarts[partition].Offset && got.Timestamp >= 0
			if isEvicted {
				evicted++
			}
			isSame := isRecord && int64(index) == want.Offset && got.Timestamp == want.Timestamp
			if !isSame && (isEvicted || isRecord || int64(index) > want.Offset) {
				s.t.Fatalf("time %d: the tiered topic answers %+v, which is record %d, and the untiered copy %+v", at, got, index, want)
			}
		}
	}
	return evicted
}

// offsets returns the topic's partitions in the result of a ListOffsets request, which must have succeeded.
func (s *stage) offsets(listed kadm.ListedOffsets, err error) map[int32]kadm.ListedOffset {
	s.t.Helper()
	must(s.t, errors.Join(err, listed.Error()))
	return listed[topic]
}
