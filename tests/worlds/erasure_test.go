package worlds_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/ops"
	"holdfast/internal/ops/eraser"
	"holdfast/internal/ops/health"
	opsplan "holdfast/internal/ops/plan"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
)

// erasures is the feature "erasure". Records with unique texts are deleted in every way, and an operator runs `topic erase`
// and follows its remedies. The world demands:
//
//  1. Once the answer is that nothing is left, no file of a broker and no object of the store contains a text that was
//     deleted before the cut-off. The text does not return later either.
//  2. After the faults, that answer comes for each cut-off, while the topic is still written, and compaction and retention run.
//  3. The topics keep all other records.
type erasures struct {
	w      *world
	topics []*privateTopic
	texts  atomic.Int64 // texts counts the texts that were handed out.
	// isPatient makes the operator mostly use --check. Each other run wipes all journals, which would hide one that is not listed.
	isPatient bool

	mu     sync.Mutex
	erased map[privateText]string // erased says when and how each text was called erased.
}

// erasureCase is one cut-off, for which the operator waits.
type erasureCase struct {
	name    string
	topic   *privateTopic // topic is nil if it was deleted.
	deleted map[privateText]deletion
	cutOff  kafka.Timestamp // cutOff is 0 until a broker has named it.
}

func beginErasure(w *world) func() {
	x, dice := &erasures{w: w, erased: map[privateText]string{}}, w.dice("erasure")
	x.isPatient = w.dice("patience").IntN(2) == 0
	x.topics = []*privateTopic{x.newCompacted("customers", dice), x.newPlain("visits", 0, dice),
		x.newPlain("signals", between(dice, 3*time.Second, 10*time.Second), dice)}
	if w.tiering != nil {
		x.topics = append(x.topics, x.newPlain("receipts", 0, dice, tieredSettings(dice)...))
	}
	w.erasure = x
	open := make([]*erasureCase, len(x.topics)+1)
	for i, t := range x.topics {
		w.tasks.Go(func() { t.write(w.loading, w.dice("load of "+t.topic)) })
		if t.trims != nil {
			w.repeat("trims of "+t.topic, 12*time.Second, t.trimSome)
		}
		w.repeat("moves of "+t.topic, 20*time.Second, t.moveReplica)
		w.repeat("erasures of "+t.topic, 2*time.Second, func(dice *rand.Rand) { open[i] = x.step(open[i], t.newCase, dice) })
	}
	last := len(x.topics)
	w.repeat("erasures of "+purgedName, 2*time.Second, func(dice *rand.Rand) {
		open[last] = x.step(open[last], func() *erasureCase { return &erasureCase{name: purgedName, deleted: x.fillAndDelete(dice)} }, dice)
	})
	return func() { x.judge(open) }
}

func (x *erasures) streams() (all []*stream) {
	for _, t := range x.topics {
		all = append(all, t.stream)
	}
	return all
}

func (t *privateTopic) newCase() *erasureCase {
	return &erasureCase{name: t.topic, topic: t, deleted: t.deleted()}
}

// step runs the command once, for the open case or else for a new one. It returns the case unless nothing is left of it.
func (x *erasures) step(c *erasureCase, newCase func() *erasureCase, dice *rand.Rand) *erasureCase {
	if c == nil {
		c = newCase()
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := x.try(ctx, c, dice); err != nil {
		x.w.note("operator: topic erase %s: %v", c.name, err)
		return c
	}
	return nil
}

// try runs the command, and returns nil if it has said that nothing is left. Otherwise it may follow the remedies.
func (x *erasures) try(ctx context.Context, c *erasureCase, dice *rand.Rand) error {
	return x.w.main.runOnce(ctx, dice, func(ctx context.Context, conn *ops.Conn) error {
		onlyCheck := c.cutOff != 0 && dice.IntN(2) == 0
		if x.isPatient {
			onlyCheck = x.w.loading.Err() == nil || dice.IntN(8) > 0
		}
		r, err := c.ask(ctx, conn, onlyCheck)
		if err != nil {
			return err
		}
		if len(r.Places)+len(r.Unknown) == 0 {
			x.verify(c, dice)
			return nil
		}
		for _, p := range r.Places {
			x.w.tried("erasure lists " + string(p.Kind))
			// Without these pauses, a remedy would often hide that another place is missing from the list.
			if dice.IntN(3) == 0 {
				err = errors.Join(err, x.remedy(ctx, conn, c, p, dice))
			}
		}
		return errors.Join(&leftError{r}, err)
	})
}

// leftError is an answer with places, or with something unknown.
type leftError struct{ erasure.Report }

func (e *leftError) Error() string {
	var places []string
	for _, p := range e.Places {
		places = append(places, fmt.Sprintf("%s (%s) of partitions %v on brokers %v, offset %d, held up by %q",
			p.Kind, p.Detail, p.Partitions, p.Brokers, p.Offset, p.Suspended))
	}
	return fmt.Sprintf("at the cut-off %s: left: %s; unknown: %q", erasure.FormatCutOff(e.CutOff), strings.Join(places, "; "), e.Unknown)
}

// ask makes the calls of `topic erase`.
func (c *erasureCase) ask(ctx context.Context, conn *ops.Conn, onlyCheck bool) (erasure.Report, error) {
	call := erasure.Call{Topic: c.name, CutOff: c.cutOff, Step: erasure.Finish}
	if onlyCheck {
		call.Step = erasure.Check
	}
	r, err := eraser.Run(ctx, conn, eraser.Request{Call: call, Compact: func(ctx context.Context) {
		if err := compactNow(ctx, conn, c.name); err != nil { // The command only warns.
			c.topic.w.note("operator: %s was not compacted: %v", c.name, err)
		}
	}})
	c.cutOff = cmp.Or(c.cutOff, r.CutOff)
	return r.Report, err
}

// compactNow asks the in-sync replicas to compact, and waits for them.
func compactNow(ctx context.Context, conn *ops.Conn, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	topics, err := kadm.NewClient(conn.Client).ListTopics(ctx, topic)
	if err != nil {
		return err
	}
	_, ends := opsplan.OffsetRanges(ctx, conn.Client, topics[topic])
	busy := map[opsplan.Replica]int64{}
	for _, p := range topics[topic].Partitions {
		end, _ := ends.Lookup(topic, p.Partition)
		for _, id := range p.ISR {
			busy[opsplan.Replica{Broker: id, Partition: p.Partition}] = max(end.Offset, 0)
		}
	}
	for ; len(busy) > 0; <-time.After(200 * time.Millisecond) {
		reports, err := opsplan.AskReplicas(ctx, conn.Client, topic, operation.Compact, busy)
		if err != nil {
			return err
		}
		clear(busy)
		for _, r := range reports {
			if r.Busy {
				busy[r.Replica] = 0
			}
		}
	}
	return nil
}

// remedy does what a place asks of the operator. The others go by themselves, or when the command runs again.
func (x *erasures) remedy(ctx context.Context, conn *ops.Conn, c *erasureCase, p erasure.Place, dice *rand.Rand) error {
	switch {
	case p.Kind == erasure.DeletedTopic:
		return purgeDeleted(ctx, conn, c.name)
	case p.Kind == erasure.TrimmedRecords || p.Kind == erasure.AbortedRecords:
		return c.topic.trims.tryTrim(ctx, conn, int64(p.Offset))
	case p.Kind == erasure.SetAside && x.w.loading.Err() != nil: // During the faults, it may have the only copy of other records.
		dir, _, _ := strings.Cut(p.Detail, " ")
		for _, id := range p.Brokers {
			x.w.note("operator: delete %s on broker %d", dir, id)
			disk := x.w.main.broker(int(id) - 1).Ground.Disk
			x.w.must(errors.Join(disk.RemoveAll(dir), disk.SyncDir(path.Dir(dir))))
		}
	case p.Kind == erasure.RestorePoints && p.Suspended != "":
		x.w.claimOnce(ctx, dice)
		if x.w.loading.Err() != nil {
			return x.acceptTails(ctx, conn)
		}
	}
	return nil
}

// acceptTails accepts the entries of the loss ledger about tails that followers have set aside, as they may after a blackout.
// No restore point expires while an entry is open. Entries with any other cause stay open, and so fail the world.
func (x *erasures) acceptTails(ctx context.Context, conn *ops.Conn) error {
	brokers, err := ops.ListBrokers(ctx, conn.Client)
	if err != nil {
		return err
	}
	entries, err := health.LossLedger(ctx, conn.Doors(ctx, kadm.NewClient(conn.Client), brokers), "the cluster")
	var numbers []int64
	for _, entry := range entries {
		if entry.Open && entry.Cause == meta.TailSetAside.String() {
			numbers = append(numbers, entry.Number)
		}
	}
	if len(numbers) == 0 {
		return err
	}
	x.w.note("operator: loss accept %v", numbers)
	return health.AcceptLosses(ctx, conn.Client, numbers, "the records were never acknowledged")
}

// verify searches for all texts that were ever called erased, which now include those of the case.
func (x *erasures) verify(c *erasureCase, dice *rand.Rand) {
	said := fmt.Sprintf("of %s, of which nothing was left at %s", c.name, x.w.stamp(time.Now()))
	x.w.note("operator: nothing is left of %d texts of %s at the cut-off %s", len(c.deleted), c.name, erasure.FormatCutOff(c.cutOff))
	ways := map[deletion]bool{}
	x.mu.Lock()
	for text, how := range c.deleted {
		if x.erased[text] == "" {
			x.erased[text], ways[how] = fmt.Sprintf("(%s) %s", how, said), true
		}
	}
	x.mu.Unlock()
	if len(ways) == 0 {
		return
	}
	x.wantErased(oneOf(dice, vfs.CrashKeep, vfs.CrashDrop))
	x.w.tried("nothing is left")
	if x.w.loading.Err() == nil {
		x.w.tried("nothing is left, before the loads end")
	}
	for how := range ways {
		x.w.tried("nothing is left of what was " + string(how))
	}
	x.w.meet("erasure")
}

func (x *erasures) wantErased(kind vfs.CrashKind) sightings {
	x.mu.Lock()
	erased := maps.Clone(x.erased)
	x.mu.Unlock()
	found := x.search(kind)
	for _, text := range slices.Sorted(maps.Keys(found)) {
		if erased[text] != "" {
			x.w.fail("%s has %s %s; only synced data counted: %t", found[text], text, erased[text], kind == vfs.CrashDrop)
		}
	}
	return found
}

// judge finishes the open cases, and one more for each topic, while new loads run.
func (x *erasures) judge(open []*erasureCase) {
	w := x.w
	if w.store != nil {
		w.setHistory(4 * time.Second)
		defer w.setHistory(w.store.history)
	}
	var operators sync.WaitGroup
	for i, t := range x.topics {
		operators.Go(func() {
			ctx, endLoad := context.WithCancel(context.Background())
			defer endLoad()
			// There are no more trims, which would hide a remedy that does not work.
			operators.Go(func() { t.write(ctx, w.dice("last load of "+t.topic)) })
			x.finish(open[i])
			x.finish(t.newCase())
		})
	}
	x.finish(open[len(x.topics)])
	operators.Wait()
	found := x.wantErased(vfs.CrashKeep)
	for _, t := range x.topics {
		x.wantFound(t, found)
	}
}

// wantFound checks that the topic has its other records, and that the search has found them.
func (x *erasures) wantFound(t *privateTopic, found sightings) {
	for e := range t.judge() {
		if e.tombstone {
			continue
		}
		if found[t.texts[e]] == "" {
			x.w.fail("the search does not find %v of %s, which a consumer gets", e, t.topic)
		}
		if strings.HasSuffix(found[t.texts[e]], "(compressed)") {
			x.w.tried("erasure's search finds a compressed text")
		}
	}
}

// finish repeats the command until nothing is left of the case, which may be nil.
func (x *erasures) finish(c *erasureCase) {
	if c == nil {
		return
	}
	dice := x.w.dice(fmt.Sprint("finish ", c.name, len(c.deleted)))
	began := time.Now()
	x.w.insist("nothing is left of "+c.name, func(ctx context.Context) error {
		<-time.After(500 * time.Millisecond)
		err := x.try(ctx, c, dice)
		if left, ok := errors.AsType[*leftError](err); ok && time.Since(began) > waitTimeout/4 && left.outlastsWorld() {
			x.w.tried("erasure waits for a stated time that is too far")
			return nil
		}
		return err
	})
}

// outlastsWorld reports whether only restore points are left, with a time for which no world can wait. That is so after a claim.
func (e *leftError) outlastsWorld() bool {
	return len(e.Unknown) == 0 && !slices.ContainsFunc(e.Places, func(p erasure.Place) bool {
		return p.Kind != erasure.RestorePoints || time.Until(timeOf(p.Until)) < waitTimeout
	})
}
