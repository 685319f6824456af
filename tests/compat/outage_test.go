//go:build rig

package compat_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// These constants set the record counts and the timing of TestQueueOutlastsOutage.
const (
	outageJobs, outageLot = 1000, 10
	outageBacklog         = 600
	poisonEvery           = 50 // Every 50th record is a poison pill. See testdata/database.
	lotsApart             = 3 * time.Second
	// beforeOutage is long enough for poison pills to crash the consumers of some good records three times, before
	// the database outage fails those records too.
	beforeOutage, outageLasts = 45 * time.Second, 2 * time.Minute
	workerKills, brokerKills  = 11 * time.Second, 29 * time.Second
)

// The guide's share consumers run in one share group on three brokers, with the guide's settings and in real time.
// Every good record must be processed despite a database outage and kills, and only poison pills may become dead
// letters.
func TestQueueOutlastsOutage(t *testing.T) {
	seed, began := rig.Seed(t), time.Now()
	q, db := startGuideQueue(t, 3), newDatabase(t)
	defer q.watch.End()
	var programs []rig.Command
	for i, g := range guideWorkers {
		programs = append(programs, g.build(t, g.replace(t, g.text(t, q.Nodes[i].Place.Addr), g.output, g.toDatabase), g.database))
	}
	q.feed(seed)
	workers := db.deploy(programs, "FIXED=")
	killedWorkers := repeat(t, workerKills, func(turn int) error {
		workers[turn%len(workers)].kills <- struct{}{}
		return nil
	})
	killedBrokers := repeat(t, brokerKills, func(turn int) error {
		n := q.Nodes[turn%len(q.Nodes)]
		return q.watch.Outage(func() error {
			n.Kill()
			time.Sleep(3 * time.Second)
			return n.Start()
		})
	})
	time.Sleep(beforeOutage)
	db.beAway(outageLasts)
	q.awaitFinished(outageJobs, 10*time.Minute)
	killedWorkers.stop()
	killedBrokers.stop()

	good, poison := jobsByKind()
	undone, letters := without(good, db.jobsDone()), q.letters()
	wronged, unlettered := without(letters, poison), without(poison, letters)
	if len(undone)+len(wronged)+len(unlettered) > 0 {
		t.Errorf("good jobs that are not done: %v; that are dead letters: %v; poison without a letter: %v", undone, wronged, unlettered)
	}
	figures := fmt.Sprintf("%d jobs were in the dead letter topic after %.0f s of testing; %d workers and %d brokers killed; "+
		"%s", len(letters),
		time.Since(began).Seconds(), killedWorkers.count(), killedBrokers.count(), db.wantAllMet(programs))

	for _, w := range workers {
		w.stop()
	}
	db.deploy(programs, "FIXED=1")
	q.run("group", "resend", "workers", "--yes")
	q.awaitFinished(outageJobs+len(letters), 3*time.Minute)
	left := without(slices.Concat(good, poison), db.jobsDone())
	if after := q.letters(); len(left) > 0 || !slices.Equal(after, letters) {
		t.Errorf("after the fix, these jobs are not done: %v; new dead letters: %v", left, without(after, letters))
	}
	rig.Record(t, rig.Result{What: "the guide's workers in Java, Python and Go on three brokers, with a database that is away for two " +
		"minutes, one job in fifty that crashes its worker, and kills of workers and brokers; then a fix, and `group resend`",
		Seed: seed, Rounds: killedBrokers.count(), Acknowledged: outageJobs, Lost: int64(len(left)),
		Other: int64(len(wronged) + len(unlettered)), Figures: figures, Seconds: time.Since(began).Seconds()})
}

func jobsByKind() (good, poison []string) {
	for job := 1; job <= outageJobs; job++ {
		if job%poisonEvery == 0 {
			poison = append(poison, strconv.Itoa(job))
		} else {
			good = append(good, strconv.Itoa(job))
		}
	}
	return good, poison
}

func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(job string) bool { return slices.Contains(others, job) })
}

// guideQueue is a cluster with the topics and the share group that the commands of the queue guide set up.
type guideQueue struct {
	*cluster.Cluster
	t      *testing.T
	client *kgo.Client
	watch  *quiet.Watcher
}

func startGuideQueue(t *testing.T, brokers int) *guideQueue {
	q := &guideQueue{Cluster: cluster.Run(t, cluster.Options{Brokers: brokers, Dir: rig.TempDir(t)}), t: t}
	q.watch = quiet.Watch(t, placesOf(q.Cluster), quiet.Allowance{Source: quiet.Doctor, Codes: []string{"dead-letters-wait"},
		Reason: "the test has jobs that always fail"})
	q.run("topic", "create", "jobs", "-p", "6")
	q.run("topic", "create", "dlq.jobs", "--set", "errors.deadletterqueue.group.enable=true")
	q.run("group", "config", "set", "workers", "share.retry.backoff.ms=10000", "share.auto.offset.reset=earliest",
		"errors.deadletterqueue.topic.name=dlq.jobs")
	q.client = rig.NewClient(t, q.Addr(), kgo.DefaultProduceTopic("jobs"))
	return q
}

func (q *guideQueue) try(ctx context.Context, args ...string) ([]byte, error) {
	place := q.Nodes[0].Place
	place.Addr = q.Addr()
	var said strings.Builder
	cmd := place.Tool(ctx, rig.Binary(q.t), args...)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("holdfast %v: %w\n%s%s", args, err, out, &said)
	}
	return out, nil
}

func (q *guideQueue) run(args ...string) string {
	q.t.Helper()
	ctx, cancel := context.WithTimeout(q.t.Context(), rig.Limit(time.Minute))
	defer cancel()
	out, err := q.try(ctx, args...)
	must(q.t, err)
	return string(out)
}

func (q *guideQueue) send(jobs ...string) error {
	ctx, cancel := context.WithTimeout(q.t.Context(), rig.Limit(time.Minute))
	defer cancel()
	var records []*kgo.Record
	for _, job := range jobs {
		records = append(records, kgo.KeyStringRecord(job, job))
	}
	return q.client.ProduceSync(ctx, records...).FirstErr()
}

// feed produces a backlog in which most good records are near a poison pill. The remaining records follow in small
// batches, before and during the outage.
func (q *guideQueue) feed(seed uint64) {
	jobs := slices.Concat(jobsByKind())
	rand.New(rand.NewPCG(seed, 1)).Shuffle(len(jobs), func(i, j int) { jobs[i], jobs[j] = jobs[j], jobs[i] })
	must(q.t, q.send(jobs[:outageBacklog]...))
	jobs = jobs[outageBacklog:]
	repeat(q.t, lotsApart, func(turn int) error {
		if turn*outageLot >= len(jobs) {
			return errLater
		}
		return q.send(jobs[turn*outageLot:][:outageLot]...)
	})
}

// awaitFinished waits until the share group counts exactly `jobs` records as accepted or dead-lettered, and none in
// any other state.
func (q *guideQueue) awaitFinished(jobs int, limit time.Duration) {
	q.t.Helper()
	type counts struct {
		Waiting     int `json:"waiting"`
		InFlight    int `json:"in_flight"`
		Archiving   int `json:"archiving"`
		Accepted    int `json:"accepted"`
		DeadLetters int `json:"dead_letters"`
		GivenUp     int `json:"given_up"`
		Expired     int `json:"expired"`
	}
	for end := time.Now().Add(rig.Limit(limit)); ; time.Sleep(2 * time.Second) {
		var groups [1]struct{ Queue counts }
		out, err := q.try(q.t.Context(), "group", "describe", "workers", "-O", "json")
		if err == nil {
			must(q.t, json.Unmarshal(out, &groups))
		}
		if c := groups[0].Queue; c == (counts{Accepted: jobs - c.DeadLetters, DeadLetters: c.DeadLetters}) {
			return
		}
		if time.Now().After(end) {
			q.t.Fatalf("the group has not finished %d jobs within %v: %+v, %v", jobs, limit, groups[0].Queue, err)
		}
	}
}

// letters returns the distinct values in the dead letter topic. After a crash, a record may be there twice.
func (q *guideQueue) letters() []string {
	return slices.Compact(slices.Sorted(strings.FieldsSeq(q.run("consume", "dlq.jobs", "-o", ":end", "-f", `%v\n`))))
}

// database simulates a database. It is a directory with one file per language, to which the consumers write their
// results (squares).
type database struct {
	t   *testing.T
	dir string
}

func newDatabase(t *testing.T) database {
	db := database{t, filepath.Join(rig.TempDir(t), "database")}
	must(t, os.Mkdir(db.dir, 0o755))
	for _, g := range guideWorkers {
		must(t, os.WriteFile(filepath.Join(db.dir, g.language), nil, 0o644))
	}
	return db
}

// deploy starts two supervised processes for each program of guideWorkers.
func (db database) deploy(programs []rig.Command, version string) (workers []*supervisor) {
	for range 2 {
		for i, c := range programs {
			c.Env = []string{version, "DATABASE=" + filepath.Join(db.dir, guideWorkers[i].language)}
			workers = append(workers, supervise(db.t, c))
		}
	}
	return workers
}

func (db database) beAway(lasts time.Duration) {
	must(db.t, os.Rename(db.dir, db.dir+".away"))
	time.Sleep(lasts)
	must(db.t, os.Rename(db.dir+".away", db.dir))
}

func (db database) squaresBy(g guideWorker) []string {
	return strings.Fields(textOf(db.t, db.dir, g.language))
}

func (db database) jobsDone() (jobs []string) {
	var squares []string
	for _, g := range guideWorkers {
		squares = append(squares, db.squaresBy(g)...)
	}
	for job := 1; job <= outageJobs; job++ {
		if slices.Contains(squares, strconv.Itoa(job*job)) {
			jobs = append(jobs, strconv.Itoa(job))
		}
	}
	return jobs
}

// wantAllMet checks that the consumers of each language have processed records, hit the outage and crashed on a
// poison pill. It returns the counts as text.
func (db database) wantAllMet(programs []rig.Command) string {
	var figures []string
	for i, g := range guideWorkers {
		log := "\n" + textOf(db.t, programs[i].Log)
		done, refused, died := len(db.squaresBy(g)), strings.Count(log, "\nrefused "), strings.Count(log, "\npoison ")
		figures = append(figures, fmt.Sprintf("%s: %d done, %d released, %d deaths of poison", g.language, done, refused, died))
		if min(done, refused, died) == 0 {
			db.t.Errorf("the run shows too little of %s", figures[i])
		}
	}
	return strings.Join(figures, "; ")
}
