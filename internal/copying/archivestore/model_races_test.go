package archivestore_test

import (
	"strings"
	"testing"
)

// race is an interleaving too rare for random runs to hit. The `slow` task is paused at each of its steps in turn,
// while the `meanwhile` tasks run to completion. A task is written as cluster and action ("A point"). "time" lets
// the archive's retention pass, and "late" delivers delayed calls.
type race struct{ before, slow, meanwhile, after string }

const (
	aging   = "time, A expire, A retire, A sweep"
	tidying = "A tidy, A point, A tidy"
)

var races = []race{
	{"A upload, A point", "A point", "A purge, A retire", aging},
	{"A upload, A point", "A upload", "A upload, A point, " + aging, "A point, " + aging},
	{"A upload, A point, A upload, A point, time", "A expire", "A sweep, A restore", "A point, " + aging},
	{"A upload, A point, clone, B upload", "B point", "A upload, A point, " + aging, "time, B expire, B sweep"},
	{"clone, A upload, B upload", "B point", "A point", "B claim, B sweep, B upload, B point, B sweep"},
	{"A upload, A point, clone, A upload, A point, time, A expire", "A sweep", "B claim, B upload, B point", "time, B expire, B sweep"},
	{"A upload, A point, clone, A purge, A retire, A point, A point, time, A expire", "A retire", "B claim, B upload, B point", "B sweep"},
	{"A upload, A point, clone", "B claim", "A claim, A upload, A point, " + aging, "B upload, B point, time, B expire, B sweep"},
}

var racesForLeftovers = []race{
	{"A upload, A point", "A upload", tidying, "A point"},
	{"A upload, A point, A fail", "A tidy", "A point, A tidy, A upload", "A point"},
	{"A upload, A point, A lose-answer", "A tidy", "A point, A tidy, late", "A point"},
	{"A upload, A point", "A tidy", "A elect, A fail", "A point, A tidy, A upload, A point"},
	{"A upload, A point, A fail, A elect", "A tidy", "A upload", tidying + ", A point"},
	{"A upload, A point, clone, B upload", "A tidy", "time", "A tidy, B point"},
}

var tasksByName = map[string]func(*task){"point": (*task).point, "expire": (*task).expire, "sweep": (*task).sweep,
	"retire": (*task).retire, "claim": (*task).claim, "restore": (*task).restore, "purge": (*task).purge,
	"tidy": (*task).tidy, "elect": (*task).elect, "upload": uploadAll(noUploadFault),
	"fail": uploadAll(putFails), "lose-answer": uploadAll(offerIsLate)}

func uploadAll(x uploadFault) func(*task) {
	return func(e *task) {
		e.fault = x
		for _, t := range e.image.Topics() {
			e.uploadOf(t, true)
		}
	}
}

func (m *model) named(text string) *task {
	return m.begin(m.clusters[text[0]-'A'], text[2:], tasksByName[text[2:]])
}

func (m *model) play(script string) {
	for text := range strings.SplitSeq(script, ", ") {
		switch text {
		case "time":
			m.now += 10
		case "late":
			for _, arrive := range m.late {
				arrive()
			}
			m.late = nil
		case "clone":
			m.fork(false)
		default:
			m.named(text).finish()
		}
	}
}

// runRaces returns the first race that violates an invariant, and the violation. The seeds decide which of two
// restore points with the same number is listed first.
func runRaces(races []race, x mutant) (race, string) {
	for _, r := range races {
		for seed := range uint64(3) {
			for steps, more := 1, true; more; steps++ {
				m := newModel(seed, x, nil)
				m.play(r.before)
				slow := m.named(r.slow)
				for range steps {
					_, more = slow.resume()
				}
				m.play(r.meanwhile)
				slow.finish()
				if m.play(r.after); m.finding != "" {
					return r, m.finding
				}
			}
		}
	}
	return race{}, ""
}

func TestModel_Races(t *testing.T) { refute(t, races, retireEarly, confirmBlindly, sweepAtClaim) }

func TestModel_RacesForLeftovers(t *testing.T) {
	refute(t, racesForLeftovers, tidyAtOnce, tidyOffered, tidyDraft, tidyDeposed)
}

func refute(t *testing.T, races []race, mutants ...mutant) {
	if r, finding := runRaces(races, ""); finding != "" {
		t.Errorf("%+v: %s", r, finding)
	}
	for _, x := range mutants {
		if _, finding := runRaces(races, x); finding == "" {
			t.Errorf("%q is not refuted", x)
		} else {
			t.Logf("%s: %s", x, finding)
		}
	}
}
