//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// healthyApp is one application of TestHealthyApplications.
type healthyApp struct {
	name    string // name is also that of its group, and what HOLDFAST_HEALTHY_APPS calls it.
	program client // program is zero for an application that runs inside the test.
	start   func(*healthyRun, program) progressOf
	isSlow  bool // isSlow is true if its first result takes minutes, so the run begins without it.
}

var healthyApps = []healthyApp{
	{name: "flink", program: flink("Flink", "INCREMENTING").client, start: (*healthyRun).flink, isSlow: true},
	{name: "assigns", start: (*healthyRun).assigns},
	{name: "event-time", start: (*healthyRun).eventTime},
	{name: "rare-commits", start: (*healthyRun).rareCommits, isSlow: true},
	{name: "nightly", start: (*healthyRun).nightly},
	{name: "throw-away", start: (*healthyRun).throwAway},
	{name: "deletions", start: (*healthyRun).deletions, isSlow: true},
	{name: "streams", program: javaApp("Kafka Streams", "Latest"), start: (*healthyRun).streams},
	{name: "debezium", program: debezium().client, start: (*healthyRun).debezium},
	{name: "spark", program: spark(), start: (*healthyRun).spark},
}

func spark() client {
	c := javaApp("Spark", "Copy")
	c.dir = "programs/spark"
	c.run = []string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m", // Spark refuses a smaller heap.
		"--add-opens=java.base/sun.nio.ch=ALL-UNNAMED", "--add-opens=java.base/java.nio=ALL-UNNAMED", "-cp", "classes:libs/*", "Copy"}
	return c
}

// latest is the highest second that an application has finished for each key.
type latest struct {
	mu      sync.Mutex
	keys    int // keys is how many keys the application has.
	seconds map[string]int
}

// secondInValue finds the second in a value. Debezium's change events have it in the field "second" of the new row.
var secondInValue = regexp.MustCompile(`^(\d+)$|"after":\{[^}]*"second":(\d+)`)

func (l *latest) take(records []*kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seconds == nil {
		l.seconds = map[string]int{}
	}
	for _, r := range records {
		if m := secondInValue.FindSubmatch(r.Value); m != nil {
			second, _ := strconv.Atoi(string(m[1]) + string(m[2]))
			l.seconds[string(r.Key)] = max(l.seconds[string(r.Key)], second)
		}
	}
}

// progress is that of the key that is furthest behind.
func (l *latest) progress() (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var seconds []int
	for _, second := range l.seconds {
		seconds = append(seconds, second)
	}
	if len(seconds) < l.keys {
		return 0, nil
	}
	return slices.Min(seconds), nil
}

// poll passes what a consumer reads to `process` about once a second, until the test ends.
func (h *healthyRun) poll(cl *kgo.Client, process func([]*kgo.Record)) {
	h.repeat(time.Second, func(int) error {
		ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
		defer cancel()
		process(cl.PollFetches(ctx).Records())
		return nil
	})
}

// jvm is a running program and its output.
type jvm struct {
	run     *healthyRun
	command rig.Command
	process *rig.Process
	output  *latest
}

// startJVM starts a program that reads the topic orders, and follows the committed records of its topic `out`.
func (h *healthyRun) startJVM(p program, name, out string, keys int, env ...string) *jvm {
	dir := rig.TempDir(h.t)
	j := &jvm{run: h, output: &latest{keys: keys}}
	j.command = rig.Command{Path: p.client.run[0], Args: p.client.run[1:], Dir: p.dir, Log: filepath.Join(dir, "log"),
		Env: append(env, "ADDR="+h.stand.Addr(), "IN="+ordersTopic, "OUT="+out, "NAME="+name, "DIR="+dir)}
	must(h.t, j.start())
	h.poll(h.newClient(kgo.ConsumeTopics(out), kgo.FetchIsolationLevel(kgo.ReadCommitted())), j.output.take)
	return j
}

func (j *jvm) start() (err error) {
	if j.process, err = rig.Start(j.command); err == nil {
		j.run.t.Cleanup(j.process.Kill)
	}
	return err
}

func (j *jvm) progress() (int, error) {
	if !j.process.Alive() {
		return 0, fmt.Errorf("it has ended:\n%s", j.process.Tail(3000))
	}
	return j.output.progress()
}

func (h *healthyRun) flink(p program) progressOf {
	h.createTopic("flink-out")
	interval := fmt.Sprintf("CHECKPOINT_INTERVAL=%.0fs", min(3*time.Minute, h.length/3).Seconds())
	return h.startJVM(p, "flink", "flink-out", 1, "KEYS=1", interval).progress
}

func (h *healthyRun) spark(p program) progressOf {
	h.createTopic("spark-out")
	return h.startJVM(p, "spark", "spark-out", inputPartitions).progress
}

func (h *healthyRun) streams(p program) progressOf {
	h.createTopic("streams-out")
	j := h.startJVM(p, "streams", "streams-out", inputPartitions)
	h.resetStreams = func() error {
		j.process.Signal(syscall.SIGTERM)
		if _, err := j.process.WaitExit(appPatience); err != nil {
			return err
		}
		// Kafka Streams does not leave its group when it stops, so the tool needs --force.
		out, err := rig.KafkaTool(h.t.Context(), h.t, "org.apache.kafka.tools.StreamsResetter", "--bootstrap-server", h.stand.Addr(),
			"--application-id", "streams", "--input-topics", ordersTopic, "--force").CombinedOutput()
		if err != nil {
			return fmt.Errorf("kafka-streams-application-reset: %w\n%s", err, out)
		}
		if err := errors.Join(os.RemoveAll(filepath.Join(filepath.Dir(j.command.Log), "state")), j.start()); err != nil {
			return err
		}
		h.awaitProgress("streams", j.progress, h.fed.count())
		return nil
	}
	return j.progress
}

func (h *healthyRun) debezium(p program) progressOf {
	db := startPostgres(h.t)
	_, err := db.ask("create table stock (id int primary key, second int); insert into stock values (1, 0)")
	must(h.t, err)
	h.repeat(5*time.Second, func(int) error {
		_, err := db.ask(fmt.Sprintf("update stock set second = %d", h.fed.count()))
		return err
	})
	const topic = "debezium.public.stock"
	h.createTopic(topic, "cleanup.policy=compact")
	h.watch.Allow(withoutIdempotence)
	return h.startJVM(p, "debezium", topic, 1, "DEFAULTS=1", "DATABASE_PORT="+db.port, fmt.Sprintf("PORT=%d", rig.FreePort(h.t))).progress
}

// newClient returns a franz-go client with that library's default settings.
func (h *healthyRun) newClient(options ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(slices.Concat(h.overTLS, options)...)
	must(h.t, err)
	h.stops = append(h.stops, cl.Close)
	return cl
}

// committed is the progress of a group in an input topic, in which the offset of a record follows from its second.
func (h *healthyRun) committed(group, topic string) progressOf {
	return func() (int, error) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		offsets, err := kadm.NewClient(h.client).FetchOffsets(ctx, group)
		if err != nil || len(offsets[topic]) < inputPartitions {
			return 0, nil // The caller asks again, and fails at its deadline.
		}
		least := offsets[topic][0].At
		offsets.Each(func(o kadm.OffsetResponse) { least = min(least, o.At) })
		return int(least), nil
	}
}

// assigns chooses its partitions itself, and commits every five seconds without being a member of its group.
func (h *healthyRun) assigns(program) progressOf {
	partitions := map[int32]kgo.Offset{}
	for p := range int32(inputPartitions) {
		partitions[p] = kgo.NewOffset().AtStart()
	}
	cl := h.newClient(kgo.ClientID("assigns"), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{ordersTopic: partitions}))
	var read kadm.Offsets
	var lastCommit time.Time
	h.poll(cl, func(records []*kgo.Record) {
		for _, r := range records {
			read.AddOffset(r.Topic, r.Partition, r.Offset+1, r.LeaderEpoch)
		}
		if len(read) > 0 && time.Since(lastCommit) >= 5*time.Second &&
			kadm.NewClient(cl).CommitAllOffsets(h.t.Context(), "assigns", read) == nil {
			lastCommit = time.Now()
		}
	})
	return h.committed("assigns", ordersTopic)
}

// subscribe runs a consumer that commits automatically.
func (h *healthyRun) subscribe(group, topic string, options ...kgo.Opt) progressOf {
	h.poll(h.newClient(append(options, kgo.ClientID(group), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))...), func([]*kgo.Record) {})
	return h.committed(group, topic)
}

func (h *healthyRun) eventTime(program) progressOf { return h.subscribe("event-time", readingsTopic) }

func (h *healthyRun) rareCommits(program) progressOf {
	return h.subscribe("rare-commits", ordersTopic, kgo.AutoCommitInterval(time.Minute))
}

// readOnce joins a group, reads a topic up to the present, commits, and leaves.
func (h *healthyRun) readOnce(group, topic string, done *latest) error {
	ctx, cancel := context.WithTimeout(context.Background(), appPatience)
	defer cancel()
	cl, err := kgo.NewClient(slices.Concat(h.overTLS,
		[]kgo.Opt{kgo.ClientID(group), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic)})...)
	if err != nil {
		return err
	}
	defer cl.Close()
	read := latest{keys: inputPartitions}
	var records []*kgo.Record
	for reached, present := 0, h.fed.count()+1; reached < present || cl.CommitUncommittedOffsets(ctx) != nil; reached, _ = read.progress() {
		if ctx.Err() != nil {
			return fmt.Errorf("group %s has read up to second %d of %d, and has not committed: %w", group, reached, present, ctx.Err())
		}
		polled := cl.PollFetches(ctx).Records()
		records = append(records, polled...)
		read.take(polled)
	}
	done.take(records)
	return nil
}

// nightlyInterval leaves a run of the nightly job before the events, between them, and after them.
func (h *healthyRun) nightlyInterval() time.Duration { return h.length * 45 / 100 }

func (h *healthyRun) nightly(program) progressOf {
	done := &latest{keys: inputPartitions}
	run := func(int) error { return h.readOnce("nightly", ordersTopic, done) }
	must(h.t, run(0))
	h.repeat(h.nightlyInterval(), run)
	return done.progress
}

// throwAway reads with a new group each time, as a console consumer does. Retention then overtakes the groups. That
// may be reported in their description and as advice of the doctor, but nothing may warn of it.
func (h *healthyRun) throwAway(program) progressOf {
	const reason = "the throw-away groups never return, and retention deletes what they have not read"
	h.watch.Allow(
		quiet.Allowance{Source: quiet.Groups, Codes: []string{"expired unread", quiet.MissedRecords},
			Matching: `^throw-away-\d+:`, Reason: reason},
		quiet.Allowance{Source: quiet.Doctor, Codes: []string{"near-retention", "behind-retention", "missed-records"},
			Matching: `^passing \| topics ` + clicksTopic + ` \|`, Reason: reason})
	done := &latest{keys: inputPartitions}
	must(h.t, h.readOnce("throw-away-0", clicksTopic, done))
	h.repeat(h.length/10, func(turn int) error { return h.readOnce(fmt.Sprint("throw-away-", turn+1), clicksTopic, done) })
	return done.progress
}

// deletions creates topics, and deletes them while the doctor runs.
func (h *healthyRun) deletions(program) progressOf {
	done := &latest{keys: 1}
	h.repeat(h.length/10, func(turn int) error {
		h.operator.Lock()
		defer h.operator.Unlock()
		second := strconv.Itoa(h.fed.count())
		if err := h.deleteDuringDoctor(turn); err != nil {
			return fmt.Errorf("delete topics while the doctor runs: %w", err)
		}
		done.take([]*kgo.Record{kgo.StringRecord(second)})
		return nil
	})
	return done.progress
}

func (h *healthyRun) deleteDuringDoctor(turn int) error {
	ctx, cancel := context.WithTimeout(context.Background(), appPatience)
	defer cancel()
	admin := kadm.NewClient(h.client)
	var topics []string
	var read kadm.Offsets
	for i := range 5 {
		name := fmt.Sprintf("scratch-%d-%d", turn, i)
		topics = append(topics, name)
		read.AddOffset(name, 0, 0, -1)
		if err := rig.CreateTopic(ctx, admin, rig.Topic{Name: name, Partitions: 1, Replicas: rig.DefaultReplicas}); err != nil {
			return err
		}
	}
	// With committed offsets, the doctor also asks for the topics' settings and end offsets.
	if err := errors.Join(h.stand.WaitISR(time.Minute, topics...), admin.CommitAllOffsets(ctx, "scratch", read)); err != nil {
		return err
	}
	deleted := make(chan error, 1)
	go func() {
		var errs []error
		for _, name := range topics {
			time.Sleep(70 * time.Millisecond)
			_, err := admin.DeleteTopic(ctx, name)
			errs = append(errs, err)
		}
		deleted <- errors.Join(errs...)
	}()
	for len(deleted) == 0 {
		h.watch.Check(quiet.Doctor)
	}
	return <-deleted
}
