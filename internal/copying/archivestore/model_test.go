package archivestore_test

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
	"holdfast/tests/harness/sizetest"
)

// The model has two clusters that share one object store. The second is a clone of the first's machines or is
// recovered from them, and either may be lost. Their tasks (model_errands_test.go) interleave at every store call
// and controller command, and some stall for a long time, like a deposed controller. model_judge_test.go decides
// what may be deleted.

var walks = flag.Uint64("walks", sizetest.Pick[uint64](100, 3000), "walks of TestModel")

const archiveID = "00000000000000a1"

var ctx = context.Background()

// mutant names a rule that is broken on purpose.
type mutant string

const (
	sameNames      mutant = "names have no random digits"
	reuseFailed    mutant = "a later version takes the chunk of a failed attempt"
	numberLate     mutant = "a point gets its number after its manifests"
	ownTime        mutant = "a point is kept from its own time on"
	ignoreRestores mutant = "a point expires under a restore"
	chunksFirst    mutant = "chunks go before their point"
	sweepUnnamed   mutant = "what no manifest names is deleted"
	sweepUnread    mutant = "a point that cannot be read has nothing"
	emptyAtOnce    mutant = "a purged topic is emptied at once"
	retireEarly    mutant = "the point under way is taken not to have a purged topic"
	drillOwns      mutant = "a recovered cluster stays the owner"
	confirmBlindly mutant = "no listing after a point is stored"
	expireBlindly  mutant = "no listing before points expire"
	leaveInSilence mutant = "no conflict object"
	sweepAtClaim   mutant = "sweeps go on after a claim"
	forgetPending  mutant = "a point that is not in the store yet is forgotten"
	tidyAtOnce     mutant = "leftovers go before the next point"
	tidyOffered    mutant = "a manifest that got no answer is a leftover"
	tidyDraft      mutant = "an upload that waits for another try is a leftover"
	tidyDeposed    mutant = "a deposed leader finds leftovers"
)

func TestModel_NoObjectOfAKeptPointIsDeleted(t *testing.T) {
	seen := map[string]int{}
	for seed := range *walks {
		m := walk(seed, "", nil)
		if m.finding != "" {
			t.Fatalf("seed %d: %s", seed, walk(seed, "", t.Logf).finding)
		}
		for what, n := range m.counts {
			seen[what] += n
		}
	}
	t.Log(seen)
	for _, what := range []string{"clone", "drill", "lost", "conflict", "displaced", "claimed", "late put", "expired", "restore",
		"emptied", "deleted with two clusters", "late offer", "resumed", "tidied", "swept beside an expired point"} {
		if seen[what] == 0 {
			t.Errorf("no walk has %q", what)
		}
	}
}

// The model must catch every mutant. Each search starts at the seed that last caught the mutant.
func TestModel_RefutesMutants(t *testing.T) {
	sizetest.Slow(t)
	for _, x := range []struct {
		mutant
		shows string
		from  uint64
	}{
		{sameNames, "KEPT", 42},
		{reuseFailed, "KEPT", 71},
		{numberLate, "KEPT", 187},
		{ownTime, "KEPT", 1},
		{ignoreRestores, "KEPT", 5},
		{chunksFirst, "LISTED", 570},
		{sweepUnnamed, "BROKEN", 98},
		{sweepUnread, "KEPT", 67},
		{emptyAtOnce, "KEPT", 1},
		{drillOwns, "KEPT", 30},
		{expireBlindly, "KEPT", 35},
		{leaveInSilence, "KEPT", 23},
		{forgetPending, "ALONE", 7},
	} {
		t.Run(string(x.mutant), func(t *testing.T) {
			for seed := x.from; seed < x.from+1000; seed++ {
				if m := walk(seed, x.mutant, nil); strings.HasPrefix(m.finding, x.shows) {
					t.Logf("seed %d: %s", seed, m.finding)
					return
				}
			}
			t.Error("it is not refuted")
		})
	}
}

type model struct {
	r        *rand.Rand
	mutant   mutant
	now      int64
	objects  map[string]string
	late     []func() // puts and manifest offers that reported failure but will still arrive
	clusters []*cluster
	tasks    []*task
	isCalm   bool // disables store failures
	judge

	counts  map[string]int
	begun   int                  // number of tasks started
	tell    func(string, ...any) // logs a trace; nil for none
	finding string
}

func (m *model) note(format string, args ...any) {
	if m.tell != nil {
		m.tell(format, args...)
	}
}

func (m *model) find(format string, args ...any) {
	if m.finding == "" {
		m.finding = fmt.Sprintf(format, args...)
	}
}

func (m *model) chance(n int) bool { return m.r.IntN(n) == 0 }

// task is an activity of one cluster, run step by step as a coroutine. It also serves as that cluster's object
// store client.
type task struct {
	*model
	*cluster
	name   string
	fault  uploadFault
	speed  int // the task runs on one in this many of its turns
	resume func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool
}

type stopped struct{}

func (m *model) begin(c *cluster, name string, do func(*task)) *task {
	m.begun++
	e := &task{model: m, cluster: c, name: fmt.Sprintf("%s %s %d", c.name, name, m.begun), speed: []int{1, 1, 1, 1, 4, 30}[m.r.IntN(6)]}
	e.resume, e.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if what := recover(); what != nil && what != (stopped{}) {
				panic(what)
			}
		}()
		e.yield = yield
		do(e)
	})
	return e
}

// pause yields to the scheduler, so that other tasks can run.
func (e *task) pause() {
	if !e.yield(struct{}{}) {
		panic(stopped{})
	}
}

func (e *task) finish() {
	for more := true; more; {
		_, more = e.resume()
	}
}

func (m *model) do(c *cluster, name string, do func(*task)) { m.begin(c, name, do).finish() }

func newModel(seed uint64, x mutant, tell func(string, ...any)) *model {
	m := &model{r: rand.New(rand.NewPCG(seed, 55)), mutant: x, now: 1000, objects: map[string]string{}, judge: newJudge(),
		counts: map[string]int{}, isCalm: true, tell: tell}
	m.clusters = []*cluster{newCluster(m)}
	m.do(m.clusters[0], "init", (*task).claim)
	return m
}

func walk(seed uint64, x mutant, tell func(string, ...any)) *model {
	m := newModel(seed, x, tell)
	m.isCalm = false
	forkAt := m.r.IntN(500)
	for step := 0; step < 600 && m.finding == ""; step++ {
		if step == forkAt {
			m.fork(m.chance(3))
		}
		m.step()
	}
	for _, e := range m.tasks {
		e.stop()
	}
	if m.finding == "" {
		m.settle()
	}
	return m
}

var usual = []struct {
	name string
	do   func(*task)
}{{"uploads", (*task).upload}, {"uploads", (*task).upload}, {"uploads", (*task).upload}, {"makes a point", (*task).point},
	{"makes a point", (*task).point}, {"expires", (*task).expire}, {"expires", (*task).expire}, {"sweeps", (*task).sweep},
	{"sweeps", (*task).sweep}, {"retires", (*task).retire}, {"tidies", (*task).tidy}}

func (m *model) step() {
	c := m.clusters[m.r.IntN(len(m.clusters))]
	switch draw := m.r.IntN(200); {
	case draw < 12:
		m.now++
	case draw < 14 && len(m.late) > 0:
		m.late[0]()
		m.late = m.late[1:]
	case c.isLost:
	case draw == 14 && len(m.clusters) == 2 && m.chance(4) && !m.clusters[0].isLost && !m.clusters[1].isLost:
		m.lose(c)
	case draw == 15 && len(m.clusters) == 2, draw < 19 && !c.image.Archive().IsOwned():
		m.tasks = append(m.tasks, m.begin(c, "claims", (*task).claim))
	case draw >= 197:
		m.do(c, "restores", (*task).restore)
	case draw == 20 || draw == 21:
		m.do(c, "purges", (*task).purge)
	case draw == 22 || draw == 23:
		m.do(c, "elects", (*task).elect)
	case draw < 100 && len(m.tasks) < 6:
		x := usual[m.r.IntN(len(usual))]
		m.tasks = append(m.tasks, m.begin(c, x.name, x.do))
	case len(m.tasks) > 0:
		i := m.r.IntN(len(m.tasks))
		for e, steps := m.tasks[i], 1+m.r.IntN(8); steps > 0 && m.chance(e.speed); steps-- {
			if _, more := e.resume(); !more {
				m.tasks = slices.Delete(m.tasks, i, i+1)
				break
			}
		}
	}
}

func (m *model) lose(c *cluster) {
	m.note("%s is lost", c.name)
	m.counts["lost"]++
	c.isLost = true
	m.tasks = slices.DeleteFunc(m.tasks, func(e *task) bool {
		if e.cluster == c {
			e.stop()
		}
		return e.cluster == c
	})
}

// settle runs one remaining cluster without faults, and checks that the store then holds only what the newest
// restore point needs.
func (m *model) settle() {
	m.isCalm = true
	for _, put := range m.late {
		put()
	}
	left := slices.DeleteFunc(slices.Clone(m.clusters), func(c *cluster) bool { return c.isLost })
	c := left[m.r.IntN(len(left))]
	m.do(c, "ends its restore", func(e *task) { e.endRestore() })
	if m.do(c, "looks", func(e *task) { e.owns() }); !c.image.Archive().IsOwned() {
		m.do(c, "claims", (*task).claim)
	}
	for _, t := range c.image.Topics() {
		// objects of failed attempts or of the other cluster are deleted only once their version is passed
		for m.hasNewerThanManifest(c, partitionOf(t)) {
			m.do(c, "uploads", func(e *task) { e.uploadOf(t, true) })
		}
	}
	for range 3 {
		m.do(c, "makes a point", (*task).point)
		m.now += 10
		m.do(c, "expires", (*task).expire)
		m.do(c, "retires", (*task).retire)
	}
	m.do(c, "sweeps", (*task).sweep)
	points := c.image.Points()
	for _, name := range slices.Sorted(maps.Keys(m.objects)) {
		_, isNeeded := m.points[points[len(points)-1].ID].needs[name]
		if !isNeeded && !strings.HasSuffix(name, archive.KindClaim) && !strings.HasSuffix(name, archive.KindConflict) &&
			!strings.HasSuffix(name, objects.Marker) {
			m.find("GARBAGE: %s stays", name)
		}
	}
	for r := range c.image.Retired() {
		m.find("GARBAGE: topic %s stays retired", r.ID)
	}
}

func (m *model) hasNewerThanManifest(c *cluster, id kafka.TopicIDPartition) bool {
	for path := range m.objects {
		version, isOne := archive.VersionOf(strings.TrimPrefix(path, archiveID+"/"+archive.Dir(id)+"/"))
		if isOne && version >= c.image.Archive().NextVersion(c.image.Manifest(id)) {
			return true
		}
	}
	return false
}

var errStore = objects.Errorf(objects.Unreachable, "the store does not answer")

func (e *task) fails(oneIn int) bool { return !e.isCalm && e.chance(oneIn) }

func (e *task) store() archivestore.Archive { return archivestore.Archive{Store: e, ID: archiveID} }

func (e *task) Put(_ context.Context, name string, content []byte) error {
	e.pause()
	put := func() {
		e.note("%s: puts %s", e.name, name)
		e.objects[name] = string(content)
		e.overwritten(name)
	}
	switch {
	case e.fails(30):
		return errStore
	case e.fails(20):
		e.counts["late put"]++
		e.late = append(e.late, put)
		return errStore
	}
	if put(); e.fails(20) {
		return errStore
	}
	return nil
}

func (e *task) Get(_ context.Context, name string, from int64, most int) ([]byte, error) {
	e.pause()
	content, has := e.objects[name]
	switch {
	case e.fails(60):
		return nil, errStore
	case !has:
		return nil, objects.Errorf(objects.Missing, "%s is missing", name)
	}
	content = content[min(int(from), len(content)):]
	return []byte(content[:min(most, len(content))]), nil
}

func (e *task) List(_ context.Context, dir string) (list []objects.Entry, _ error) {
	if e.pause(); e.fails(60) {
		return nil, errStore
	}
	e.note("%s: lists %s", e.name, dir)
	for name := range e.objects {
		if rest, is := strings.CutPrefix(name, dir+"/"); is {
			first, _, isDir := strings.Cut(rest, "/")
			list = append(list, objects.Entry{Name: first, IsDir: isDir, Size: int64(len(e.objects[dir+"/"+first]))})
		}
	}
	slices.SortFunc(list, func(x, y objects.Entry) int { return strings.Compare(x.Name, y.Name) })
	return slices.Compact(list), nil
}

func (e *task) Delete(_ context.Context, allowed permit.Objects, name string) error {
	if e.pause(); e.fails(60) {
		return errStore
	}
	if err := allowed.Allow(name); err != nil {
		e.find("%s: %v", name, err)
	}
	e.note("%s: deletes %s", e.name, name)
	if len(e.clusters) == 2 && !e.isCalm {
		e.counts["deleted with two clusters"]++
	}
	e.deleted(name)
	delete(e.objects, name)
	return nil
}

func (e *task) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return objects.DeleteEach(ctx, e, allowed, names)
}

func pointPath(id meta.PointID, kind string) string {
	return archiveID + "/" + archive.PointName(id, kind)
}
