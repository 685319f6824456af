//go:build rig

package copies_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// The runs of each reader.
const (
	atOrigin     = "at the origin"
	inCopy       = "in the copy"
	afterRestart = "after a restart"
)

// subject names one run of one reader in one topic.
type subject struct{ run, reader, place, history string }

// outcome is what is compared.
type outcome struct {
	records             string // the events of a reading, separated by spaces
	position, committed int64
}

func (o outcome) String() string {
	return fmt.Sprintf("records [%s], position %d, committed offset %d", o.records, o.position, o.committed)
}

func TestCopiesReadLikeKafka(t *testing.T) {
	began, clients, s := time.Now(), installPrograms(t), newSetup(t)
	compared := 0
	readAndCompare := func(run string) {
		outcomes := s.read(run, clients)
		compared += len(outcomes)
		for _, r := range readers {
			for _, h := range histories {
				s.compare(outcomes, run, r, h)
			}
		}
	}
	s.writeBeginnings()
	readAndCompare(atOrigin)
	s.writeRests()
	s.makeCopies()
	readAndCompare(inCopy)
	s.writeOneMore()
	readAndCompare(afterRestart)
	rig.Record(t, rig.Result{What: "clients read mirrored, promoted, restored and evicted records as they read Apache Kafka's",
		Rounds: compared, Seconds: time.Since(began).Seconds()})
}

// read runs every reader in every place.
func (s setup) read(run string, clients programs) map[subject]outcome {
	jobs := map[string][]job{}
	for _, r := range readers {
		for _, p := range s.places {
			at := p.copy
			if run == atOrigin {
				at = p.origin
			}
			if r.reads(p.name) {
				jobs[r.client] = append(jobs[r.client], newJob(r, p.name, at))
			}
		}
	}
	s.runAll(jobs[brod], readLikeBrod) // It goes first, because only the first reader has to wait for the downloads.
	s.runAll(jobs[franz], readWithFranz)
	clients.run(s.t, java, jobs[java])
	clients.run(s.t, librdkafka, jobs[librdkafka])

	outcomes := map[subject]outcome{}
	for _, ofClient := range jobs {
		for _, j := range ofClient {
			committed, err := j.committed(within(s.t))
			must(s.t, err)
			for _, h := range histories {
				topic := topicOf(j.place, h)
				outcomes[subject{run, j.reader.name, j.place, h.name}] = outcome{strings.Join(j.seen[topic].events, " "),
					j.seen[topic].position, committed[topic]}
			}
		}
	}
	return outcomes
}

func (s setup) runAll(jobs []job, do func(context.Context, job) error) {
	var all errgroup.Group
	for _, j := range jobs {
		all.Go(func() error {
			if err := do(within(s.t), j); err != nil {
				return fmt.Errorf("group %s: %w", j.group(), err)
			}
			return nil
		})
	}
	must(s.t, all.Wait())
}

// compare checks one run of a reader through one history: on Kafka against what was written, and elsewhere against Kafka.
func (s setup) compare(outcomes map[subject]outcome, run string, r reader, h history) {
	kafka := outcomes[subject{run, r.name, onKafka, h.name}]
	written := map[string][]int64{atOrigin: {0, 1}, inCopy: h.committed, afterRestart: {h.end}}[run]
	if !r.uncommitted && !r.keepsMarkers && "["+kafka.records+"]" != fmt.Sprint(written) {
		s.t.Errorf("%s reads %s %s: Kafka gives %v, want records %v", r.name, h.name, run, kafka, written)
	}
	for _, p := range s.places {
		if !r.reads(p.name) {
			continue
		}
		at := subject{run, r.name, p.name, h.name}
		want, isListed := listedOutcome(at)
		switch got := outcomes[at]; {
		case isListed && want == kafka:
			s.t.Errorf("%s reads %s %s: a difference is listed, but Kafka also gives %v", r.name, topicOf(p.name, h), run, kafka)
		case isListed && got != want:
			s.t.Errorf("%s reads %s %s: got %v; want the listed %v", r.name, topicOf(p.name, h), run, got, want)
		case !isListed && got != kafka:
			s.t.Errorf("%s reads %s %s: got %v; want Kafka's %v", r.name, topicOf(p.name, h), run, got, kafka)
		}
	}
}

// timeout only guards against hangs.
const timeout = 2 * time.Minute

func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
