package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/meanings"
)

const (
	registryPort = ":8081"
	// restoresUnderLoad limits the cost of a long world, because each restore decodes all records again.
	restoresUnderLoad = 4
)

// registries returns a schema registry client for each broker.
func (s *site) registries() (all []schemacopy.Registry) {
	for _, b := range s.brokers {
		all = append(all, meanings.At(b.Host+registryPort, s.w.ground.Network.Host(clientHost).Dial))
	}
	return all
}

// typed is a topic in which each record has a new schema. It validates their ids.
type typed struct {
	*meanings.Ledger
	w    *world
	site *site
}

func (s *site) newTyped(topic string) typed {
	s.createTopic(topic, 1, "confluent.value.schema.validation", "true",
		"confluent.value.subject.name.strategy", "TopicRecordNameStrategy")
	return typed{Ledger: &meanings.Ledger{Topic: topic}, w: s.w, site: s}
}

// unlessFinding fails the world if err is a wrong response of the registry, and returns any other error.
func (t typed) unlessFinding(where string, err error) error {
	if meanings.IsFinding(err) {
		t.w.fail("%s: %v", where, err)
	}
	return err
}

// writeUntil registers schemas and writes records until ctx ends. A failed request is not a violation, but a lost
// schema id always is, because the survivor of a recovery was in sync.
func (t typed) writeUntil(ctx context.Context, dice *rand.Rand) {
	c, brokers := t.site.producer(), t.site.registries()
	defer c.Close()
	last := int64(-1) // The client runs its callbacks one at a time, in the order of the sends.
	write := func(e meanings.Entry) {
		t.w.record("%s: schema %d has id %d", t.Topic, e.Number, e.ID)
		c.Produce(context.Background(), &kgo.Record{Topic: t.Topic, Key: e.Key(), Value: e.Value()}, func(r *kgo.Record, err error) {
			if err != nil {
				t.w.fail("%s: record %d has failed: %v", t.Topic, e.Number, err)
			}
			if r.Offset <= last {
				t.w.fail("%s: record %d at offset %d has overtaken the one at %d", t.Topic, e.Number, r.Offset, last)
			}
			last = r.Offset
		})
	}
	for ; ctx.Err() == nil; <-time.After(6 * t.w.pace(dice)) {
		select {
		case t.w.sending <- struct{}{}:
		default:
		}
		if err := t.unlessFinding("under load", t.Step(context.Background(), brokers, dice, write)); err != nil {
			t.w.record("%s: %v", t.Topic, err)
		}
	}
	t.w.insist("a last schema is registered", func(ctx context.Context) error {
		return t.unlessFinding("under load", t.Step(ctx, brokers, dice, write))
	})
	t.w.insist("the writes to "+t.Topic+" are acknowledged", c.Flush)
}

// writeUnregistered sends a record with an id that no schema has. It returns nil if the record is refused as invalid.
func (t typed) writeUnregistered(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c := t.site.client(kgo.DisableIdempotentWrite())
	defer c.Close()
	err := c.ProduceSync(ctx, &kgo.Record{Topic: t.Topic, Value: []byte{0, 0, 0, 0, 7}}).FirstErr()
	if err == nil {
		t.w.fail("%s has accepted an id that is not registered", t.Topic)
	}
	if !errors.Is(err, kerr.InvalidRecord) {
		return err
	}
	t.w.tried("an unregistered id is refused")
	return nil
}

// checkRecords checks that each record decodes with the schema registry of the site `at`.
func (t typed) checkRecords(at *site, what string, records []*kgo.Record) {
	brokers := at.registries()
	for i, r := range records {
		t.w.insist("decode "+what, func(ctx context.Context) error {
			return t.unlessFinding(what, t.Decode(ctx, brokers[i%len(brokers)], r.Key, r.Value))
		})
		t.w.tried("decoded: " + what)
	}
}

// checkIDs checks that the site has every schema id that the claim covers. A later id may be missing, and must come
// back when its schema is registered again.
func (t typed) checkIDs(at *site, c claim) {
	brokers := at.registries()
	for i, e := range t.Entries() {
		t.w.insist("find an id in "+c.what, func(ctx context.Context) error {
			if e.Answered.Before(c.since) {
				return t.unlessFinding(c.what, t.Decode(ctx, brokers[i%len(brokers)], e.Key(), e.Value()))
			}
			wasLost, err := t.RestoreIfLost(ctx, brokers[i%len(brokers)], e)
			if wasLost {
				t.w.tried("a missing id comes back")
			}
			return t.unlessFinding(c.what, err)
		})
	}
}

// beginSchemas registers, references and deletes schemas through all brokers. If backups are enabled, new clusters
// restore the topic meanwhile.
func beginSchemas(w *world) func() {
	t, restores := w.main.newTyped("typed"), 0
	for i := range replicasEach { // Use several writers, so that the others continue while one waits for an isolated broker.
		w.tasks.Go(func() { t.writeUntil(w.loading, w.dice(fmt.Sprint("schemas ", i))) })
	}
	w.repeat("unregistered ids", 4*time.Second, func(*rand.Rand) { w.record("an unregistered id: %v", t.writeUnregistered(w.loading)) })
	tryRestore := func(dice *rand.Rand) error {
		restores++
		return t.restoreAt(fmt.Sprint("reader", restores, "-"), dice)
	}
	if w.store != nil {
		w.repeat("restores of schemas", 6*time.Second, func(dice *rand.Rand) {
			if restores < restoresUnderLoad {
				t.delayUploads(between(dice, 0, 4*time.Second))
				// The restore may fail, because its point may expire or the object store may fail.
				w.note("operator: restore %s elsewhere: %v", t.Topic, tryRestore(dice))
			}
		})
	}
	return func() {
		w.insist("an unregistered id is refused", t.writeUnregistered)
		t.checkIDs(w.main, claim{what: "the cluster", since: time.Now()})
		t.checkRecords(w.main, "a record", w.main.read(t.Topic, 0, int64(len(t.Entries()))).records)
		if dice := w.dice("last restore of schemas"); w.store != nil {
			w.setHistory(time.Hour)
			w.insist("restore "+t.Topic+" elsewhere", func(context.Context) error { return tryRestore(dice) })
		}
		if t.Deleted() > 0 {
			w.meet("schemas")
		}
	}
}

// delayUploads blocks the topic's uploads for a while, so that the next restore point includes records written long
// after the point began.
func (t typed) delayUploads(delay time.Duration) {
	t.w.insist("find "+t.Topic, func(ctx context.Context) error {
		found, err := t.site.describe(ctx, t.Topic)
		if err == nil {
			objects := fmt.Sprintf("%s/*/%x/0/*", storeDir, found.TopicID)
			time.AfterFunc(delay, t.w.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: objects}))
		}
		return err
	})
}

// restoreAt restores the topic into a new cluster, and decodes each record as soon as it is readable there.
func (t typed) restoreAt(name string, dice *rand.Rand) error {
	w := t.w
	point := w.makeCompletePoint(dice)
	target := w.newSite(name, 1, "archive.url", storeDir)
	target.start()
	defer target.stop()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout/4)
	defer cancel()
	var begun restore.Plan
	request := restore.Request{Choice: archivecall.Choice{Point: point.Point}, Topics: []string{t.Topic},
		Options: archivecall.RestoreOptions{As: "copy", Replicas: 1}}
	err := target.runOnce(ctx, dice, func(ctx context.Context, c *ops.Conn) error { return w.beginRestore(ctx, c, request, &begun) })
	if err != nil {
		return err
	}
	for seen := 0; int64(seen) < begun.Offsets(); <-time.After(250 * time.Millisecond) {
		c, err := target.readOnce(ctx, "copy", 0)
		if ctx.Err() != nil {
			return errors.Join(errors.New("the restore has not ended"), err)
		}
		if err == nil {
			t.checkRecords(target, "a restored record", c.records[seen:])
			seen = len(c.records)
		}
	}
	t.checkIDs(target, claim{what: "a restored registry", since: w.store.vouchedUntil(timeOf(point.Began))})
	return nil
}

const schemasLink = "typed"

// beginSchemaStandby registers schemas at the source, and promotes the standby at the end, either planned or by
// force while the source's producer still runs.
func beginSchemaStandby(w *world) func() {
	t, dice := w.source.newTyped("followed"), w.dice("schema standby")
	choice, err := cutover.ParseSelector(t.Topic)
	w.must(err)
	link := func(c *ops.Conn) cutover.Link { return cutover.Link{Conn: c, Name: schemasLink, Wait: 5 * time.Second} }
	w.tasks.Go(func() {
		w.main.operate("mirror standby "+schemasLink, dice, func(ctx context.Context, c *ops.Conn) error {
			return link(c).SetStandby(ctx, cutover.CreateRequest{Topics: choice})
		})
		t.writeUntil(w.loading, dice)
	})
	promote := func(how cutover.Promotion) {
		w.main.operate(fmt.Sprint("promote ", schemasLink, ", force ", how.Force), dice, func(ctx context.Context, c *ops.Conn) error {
			return promoteOnce(ctx, link(c), how)
		})
	}
	return func() {
		promise := claim{what: "a standby that was promoted", since: time.Now()}
		if dice.IntN(2) == 0 {
			promote(cutover.Promotion{})
		} else {
			w.during(func(ctx context.Context) { t.writeUntil(ctx, w.dice("last schemas of the source")) }, func() {
				<-time.After(between(dice, 0, 12*time.Second))
				promise.since = (&copying{stream: &stream{w: w}, link: schemasLink}).safeSince(dice)
				defer w.cut(hostsOf(w.source.brokers...), hostsOf(w.main.members()...))()
				promote(cutover.Promotion{Force: true})
			})
		}
		t.checkIDs(w.main, promise)
		t.checkRecords(w.main, "a promoted record", w.main.read(t.Topic, 0, 0).records)
		w.meet("schema-standby")
	}
}
