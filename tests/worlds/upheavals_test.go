package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorrounds"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
)

const (
	fickleLink = "fickle"
	// upheavalsLeast is the minimum number of disruptive steps at the source, even if the faults end sooner. A
	// standby round takes longer than most faults.
	upheavalsLeast = 5
)

// upheavals is a standby of the unstable source, with its operator. The source does not change while a reported
// result is being checked.
type upheavals struct {
	*unstableSource
	dice *rand.Rand
}

func beginUpheavals(w *world) func() {
	u := &upheavals{unstableSource: w.fickle, dice: w.dice("upheavals")}
	for _, topic := range fickleTopics {
		u.create(topic)
	}
	u.commit()
	w.tasks.Go(func() {
		choice, err := cutover.ParseSelector("fickle-.*")
		w.must(err)
		u.operate("mirror standby", func(ctx context.Context, l cutover.Link) error {
			return l.SetStandby(ctx, cutover.CreateRequest{Topics: choice})
		})
		for step := 0; step < upheavalsLeast || w.loading.Err() == nil; step++ {
			u.step()
			for range 1 + u.dice.IntN(3) {
				u.ask(oneOf(u.dice, u.tryWindow, u.tryWindow, u.tryVerify))
				<-time.After(between(u.dice, 0, 8*time.Second))
			}
			if u.dice.IntN(2) == 0 {
				u.repair()
			}
		}
	})
	return func() {
		oneOf(u.dice, u.failOver, u.changeSites)()
		u.acceptLosses()
		u.operate("mirror remove", func(ctx context.Context, l cutover.Link) error { return l.Remove(ctx) })
		w.meet("upheavals")
	}
}

// linkCommand is an operator command on the mirror link.
type linkCommand func(context.Context, cutover.Link) error

func (do linkCommand) connected(ctx context.Context, c *ops.Conn) error {
	return do(ctx, cutover.Link{Conn: c, Name: fickleLink, Wait: 5 * time.Second})
}

func (u *upheavals) operate(what string, do linkCommand) {
	u.w.main.operate(what+" "+fickleLink, u.dice, do.connected)
}

// ask runs a command once. A failed command is not a violation, because only results must be true.
func (u *upheavals) ask(question linkCommand) {
	ctx, cancel := context.WithTimeout(context.Background(), ops.RequestTimeout)
	defer cancel()
	if err := u.w.main.runOnce(ctx, u.dice, question.connected); err != nil {
		u.w.note("operator: no answer about link %s: %v", fickleLink, err)
	}
}

func (u *upheavals) status() (status mirrorcall.Status) {
	u.w.main.run("mirror status", u.dice, linkCommand(func(ctx context.Context, l cutover.Link) (err error) {
		if status, err = l.Status(ctx); err == nil && status.Stale {
			return errors.New("the broker may be behind")
		}
		return err
	}).connected)
	return status
}

func (u *upheavals) step() {
	oneOf(u.dice, u.work, u.trim, u.recreateTopic, u.deleteAnyCopy, u.deleteGroup,
		func() { u.forget(2 * time.Second) },
		func() { u.prepareRewind()() },
		func() { u.whileCut(u.trim) },
		func() { u.whileCut(u.recreateTopic) },
		u.missTombstone,
		func() { u.whileCut(u.prepareRewind(), oneOf(u.dice, u.work, u.trim, u.trim)) },
	)()
}

// missTombstone makes the mirror miss a tombstone. The mirror then has caught up but differs from the source, which
// only comparing the records can detect.
func (u *upheavals) missTombstone() {
	u.whileCut(func() { u.forget(tombstonesKept + 5*time.Second) })
	<-time.After(8 * time.Second)
	u.acceptLosses()
	u.ask(u.tryVerify)
}

// whileCut runs the given actions at the source while the link is cut.
func (u *upheavals) whileCut(things ...func()) {
	mirrors := map[string]string{}
	for _, t := range u.status().Topics {
		mirrors[t.Name] = t.ID.String()
	}
	u.w.note("the fickle source is cut off")
	heal := u.w.cut(hostsOf(u.brokers...), hostsOf(u.w.main.members()...))
	<-time.After(6 * time.Second) // A fetch that is still waiting at the source would get the next record.
	u.hiddenFrom = mirrors
	for _, happen := range things {
		happen()
	}
	u.expose()
	heal()
	u.w.note("the fickle source is back")
}

func (u *upheavals) deleteAnyCopy() {
	if topics := u.status().Topics; len(topics) > 0 {
		u.deleteCopy(oneOf(u.dice, topics...).Name)
	}
}

func (u *upheavals) deleteCopy(topic string) {
	u.w.main.deleteTopic(topic, oneOf(u.dice, keeping, purging), u.dice)
	u.w.tried("a mirror was deleted")
}

func (u *upheavals) deleteGroup() {
	u.w.note("operator: group delete %s", fickleGroup)
	u.w.insist("delete the group on the standby", func(ctx context.Context) error {
		if _, err := u.w.main.admin.DeleteGroup(ctx, fickleGroup); !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}
		return nil
	})
}

// repair follows the advice of `cluster health`: it deletes the mirrors whose source has diverged or was recreated,
// and accepts the losses.
func (u *upheavals) repair() {
	status := u.status()
	for _, t := range status.Topics {
		isSpoilt := func(o mirrorcall.Omitted) bool {
			return o.Topic == t.Name && (o.Cause == mirrorsource.Diverged || o.Cause == mirrorsource.Recreated)
		}
		if slices.ContainsFunc(status.Omitted, isSpoilt) {
			u.deleteCopy(t.Name)
		}
	}
	u.acceptLosses()
}

func (u *upheavals) acceptLosses() {
	u.operate("mirror accept", func(ctx context.Context, l cutover.Link) error {
		losses, err := l.Losses(ctx, cutover.TopicSelector{})
		if err != nil {
			return err
		}
		return l.Accept(ctx, slices.DeleteFunc(losses, func(x mirrorcall.Loss) bool { return !x.IsOpen() }))
	})
}

// vouched is what a reported replication lag guarantees: everything acknowledged before `since`, except for the
// resources in `named`.
type vouched struct {
	claim
	named []string
}

// windowOf returns the guarantee of a reported replication lag, or nil if none was reported, not even a partial
// one.
func windowOf(what string, asked time.Time, window, rest time.Duration, named []string) *vouched {
	switch {
	case window != mirrorcall.Never:
		return &vouched{claim: claim{what: fmt.Sprintf("%s with the loss window %v", what, window), since: asked.Add(-window)}}
	case rest > 0 && len(named) > 0:
		what = fmt.Sprintf("%s with the loss window %v but for %q", what, rest, named)
		return &vouched{claim{what: what, since: asked.Add(-rest)}, named}
	}
	return nil
}

func (u *upheavals) tryWindow(ctx context.Context, l cutover.Link) error {
	asked := time.Now()
	status, err := l.Status(ctx)
	if err != nil {
		return err
	}
	u.w.note("operator: link %s has the window %v, or %v but for %+v", fickleLink, status.Window, status.PartialWindow, status.Omitted)
	var named []string
	for _, o := range status.Omitted {
		named = append(named, o.Resource())
	}
	if v := windowOf("a standby", asked, status.Window, status.PartialWindow, named); v != nil {
		u.demand(*v)
		u.w.tried("within the window of a fickle source")
	}
	return nil
}

// readCopy returns a topic's mirror and its records, or nil if there is no mirror. It retries until a current
// leader responds, because a deposed leader may return fewer records.
func (u *upheavals) readCopy(topic string) (_ *mirrorcall.Topic, records []*kgo.Record) {
	var mirror *mirrorcall.Topic
	u.w.insist("read the copy of "+topic, func(ctx context.Context) error {
		topics := u.status().Topics
		i := slices.IndexFunc(topics, func(t mirrorcall.Topic) bool { return t.Name == topic })
		if mirror = nil; i < 0 {
			return nil
		}
		mirror = &topics[i]
		c, err := u.w.main.readOnce(ctx, topic, 0)
		if mirror.IsCopying() && (mirror.Partitions[0].End < 0 || c.stable < int64(mirror.Partitions[0].End)) {
			return errors.Join(err, errors.New("its leader has not answered"))
		}
		records = c.records
		return err
	})
	return mirror, records
}

// demand fails the world unless every guaranteed record is in the mirror or in a recorded loss range.
func (u *upheavals) demand(v vouched) {
	for _, topic := range fickleTopics {
		if slices.Contains(v.named, topic) || slices.Contains(v.named, topic+"-0") {
			continue
		}
		mirror, records := u.readCopy(topic)
		if topic == keyedTopic {
			u.demandKeys(v.claim, mirror, records)
			continue
		}
		u.demandRecords(v.claim, mirror, records)
		if !slices.Contains(v.named, "group "+fickleGroup) {
			u.demandOffset(v.claim)
		}
	}
}

func (u *upheavals) demandOffset(c claim) {
	due := commit{u.leastCommit(c.since), c.since.Add(-time.Millisecond)}
	mark := bookmark{stream: &stream{w: u.w, topic: plainTopic}, group: fickleGroup, commits: []commit{due}}
	has := mark.offsetAt(u.w.main)
	// A standby round may have moved the group's offset back since the claim. In that case the standby has
	// withdrawn the claim first. It names the group, or the group's partition once the rounds leave that out.
	now, isOurs := u.status(), func(o mirrorcall.Omitted) bool {
		return o.Group == fickleGroup || o.Topic == plainTopic && mirrorrounds.IsPermanent(o.Cause)
	}
	if now.Window != mirrorcall.Never || !slices.ContainsFunc(now.Omitted, isOurs) {
		mark.judgeOffset(has, c)
	}
}

func (u *upheavals) demandRecords(c claim, mirror *mirrorcall.Topic, records []*kgo.Record) {
	here := valuesOf(records)
	for _, d := range u.logs[plainTopic] {
		// A record that the source has trimmed may have been copied and then trimmed in the mirror too, unless the
		// mirror could never reach it.
		isDue := d.at.Before(c.since) && (!d.trimmed || mirror != nil && d.hiddenFrom == mirror.ID.String())
		if isDue && here[d.offset] != d.value && !u.isStored(mirror, d.offset) {
			u.w.fail("%s lacks offset %d of %s, acknowledged at %s, and no stored range has it: %+v", c.what, d.offset, plainTopic,
				u.w.stamp(d.at), mirror)
		}
	}
}

func (u *upheavals) demandKeys(c claim, mirror *mirrorcall.Topic, records []*kgo.Record) {
	newest, here := map[string]sourceRecord{}, newestOf(records)
	for _, d := range u.logs[keyedTopic] {
		newest[d.key] = d
	}
	for key, d := range newest {
		isOvertaken := slices.ContainsFunc(u.lost, func(x sourceRecord) bool {
			return x.key == key && x.value == here[key] &&
				x.at.After(d.at)
		})
		if d.at.Before(c.since) && here[key] != d.value && !isOvertaken && !u.isStored(mirror, d.offset) {
			u.w.fail("%s has %s=%.8q, and not %.8q from offset %d of %s, acknowledged at %s, and no stored range has it: %+v", c.what, key,
				here[key], d.value, d.offset, keyedTopic, u.w.stamp(d.at), mirror)
		}
	}
}

func (u *upheavals) isStored(mirror *mirrorcall.Topic, offset int64) bool {
	if mirror == nil {
		return false
	}
	i := slices.IndexFunc(mirror.Losses, func(x mirrorcall.Loss) bool { return int64(x.From) <= offset && offset < int64(x.To) })
	if i >= 0 {
		u.w.tried("stored as " + string(mirror.Losses[i].Cause))
	}
	return i >= 0
}

func valuesOf(records []*kgo.Record) map[int64]string {
	values := map[int64]string{}
	for _, r := range records {
		values[r.Offset] = string(r.Value)
	}
	return values
}

// newestOf returns the latest value of each key. Deleted keys are left out.
func newestOf(records []*kgo.Record) map[string]string {
	values := map[string]string{}
	for _, r := range records {
		if values[string(r.Key)] = string(r.Value); r.Value == nil {
			delete(values, string(r.Key))
		}
	}
	return values
}

func (u *upheavals) tryVerify(ctx context.Context, l cutover.Link) error {
	v, err := l.Verify(ctx, cutover.TopicSelector{})
	if err != nil {
		return err
	}
	u.w.note("operator: mirror verify %s: %+v", fickleLink, v.Partitions)
	for _, p := range v.Partitions {
		if p.Differences == 0 && p.Unfinished == nil {
			u.demandEqual("a copy that is called equal", p.Topic)
			u.w.tried("equal to a fickle source")
		}
	}
	return nil
}

// demandEqual checks that the mirror equals the source. The mirror may still have records that the source has
// trimmed.
func (u *upheavals) demandEqual(what, topic string) {
	there := u.read(topic, 0, u.end(topic))
	_, records := u.readCopy(topic)
	if topic == keyedTopic && !maps.Equal(newestOf(records), newestOf(there.records)) {
		u.w.fail("%s differs in the keys of %s: %.8q, and at the source %.8q", what, topic, newestOf(records), newestOf(there.records))
	}
	records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Offset < there.start })
	if topic == plainTopic && !maps.Equal(valuesOf(records), valuesOf(there.records)) {
		u.w.fail("%s differs in %s: %.8v, and at the source %.8v", what, topic, valuesOf(records), valuesOf(there.records))
	}
}

// failOver kills the source permanently at a random moment of a standby round, and promotes the standby by force.
func (u *upheavals) failOver() {
	u.step()
	<-time.After(between(u.dice, 0, 12*time.Second))
	u.broker(0).PowerCut(u.dice.Uint64())
	var stated *vouched
	u.operate("mirror promote --force", func(ctx context.Context, l cutover.Link) error {
		how, asked := cutover.Promotion{Force: true}, time.Now()
		plan, err := l.PlanPromotion(ctx, how)
		if err != nil {
			return err
		}
		if plan.Standby != "" { // A second run of the command finds no standby.
			var named []string
			for _, o := range plan.Missing {
				named = append(named, o.Resource)
			}
			stated = windowOf("a fail-over", asked, plan.Window, plan.PartialWindow, named)
		}
		return l.Promote(ctx, how, &plan)
	})
	if stated != nil {
		u.demand(*stated)
		u.w.tried("failed over from a fickle source")
	}
}

// changeSites promotes the standby without force, and follows the advice of each refusal.
func (u *upheavals) changeSites() {
	const tries = 30 // A source counts as diverged only after its log has been shorter for a minute.
	for try := 0; ; try++ {
		var plan cutover.PromotionPlan
		u.operate("mirror promote", func(ctx context.Context, l cutover.Link) (err error) {
			l.Wait = 25 * time.Second
			how := cutover.Promotion{Idle: time.Second}
			if plan, err = l.PlanPromotion(ctx, how); err != nil {
				return err
			}
			return l.Promote(ctx, how, &plan)
		})
		if plan.Open {
			break
		}
		if u.w.note("operator: the promotion is refused: %v", plan.Obstacles); try == tries {
			u.w.fail("no advice lets link %s be promoted: %v", fickleLink, plan.Obstacles)
		}
		if slices.ContainsFunc(plan.Obstacles, func(o cutover.Obstacle) bool { return o.Cause == cutover.Differs }) {
			u.deleteCopy(keyedTopic)
		}
		u.repair()
		<-time.After(3 * time.Second)
	}
	for _, topic := range fickleTopics {
		u.demandEqual("a topic that was promoted without force", topic)
	}
	u.demand(vouched{claim: claim{what: "a standby that was promoted without force", since: time.Now()}})
	u.w.tried("promoted from a fickle source")
}
