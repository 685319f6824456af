package mirrorsvc

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorrounds"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/clock"
)

const (
	// RoundEvery is how often the active controller polls the source of a link.
	RoundEvery = 10 * time.Second
	// retryAfter is the controller's pause after polling the source has failed.
	retryAfter = 2 * time.Second
	// While a sync round waits for the mirrors to catch up, the pause between two progress requests to their
	// leaders doubles from awaitFirst to awaitLast.
	awaitFirst = 600 * time.Millisecond
	awaitLast  = 5 * time.Second
	// renewEvery is how often a standby commits all copied group offsets, changed or not, so that they do not
	// expire.
	renewEvery = time.Hour
)

// linkController does the active controller's work for one link: it follows the source's topics and runs a
// standby's sync rounds. Its state is in memory only, and may be lost at any time.
type linkController struct {
	s       *Service
	name    string
	stop    context.CancelFunc
	changed chan struct{}
	schemas *schemaCopier

	// Only the goroutine that calls poll uses the next four fields.
	isUntagged         bool // see mirrorsource.GroupList
	renewedAt          time.Time
	promoted           promotedWatch
	hasNotedTombstones bool

	mu         sync.Mutex
	pattern    string
	promotions int // promotions counts the link's topics that are no longer being copied.
	status     mirrorcall.ControllerStatus
	polledAt   time.Time
	watchedAt  time.Time
	tiered     map[string][]string // tiered has config.TieringLike of each tiered source topic.
}

func newLinkController(s *Service, name string) *linkController {
	return &linkController{s: s, name: name, changed: make(chan struct{}, 1), schemas: newSchemaCopier(s, name)}
}

// updatePattern wakes the polling goroutine if the link's topic pattern has changed, so that the new pattern takes
// effect at once.
func (k *linkController) updatePattern(l *meta.Link) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.pattern != l.Pattern {
		k.pattern = l.Pattern
		clock.Signal(k.changed)
	}
}

// notePromotions wakes the polling goroutine if a topic has been promoted, so that the sentinel records are stored at
// once. Compaction or DeleteRecords can remove the local records within seconds, and without either those records
// or a sentinel, the first poll would report the source's offsets as uncertain.
func (k *linkController) notePromotions(image *meta.Image) {
	n := 0
	for t := range image.TopicsOf(k.name) {
		if !t.Mirror.IsCopying() {
			n++
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if n > k.promotions {
		clock.Signal(k.changed)
	}
	k.promotions = n
}

func (k *linkController) updateStatus(change func(*mirrorcall.ControllerStatus)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change(&k.status)
}

func (k *linkController) currentStatus() mirrorcall.ControllerStatus {
	k.mu.Lock()
	defer k.mu.Unlock()
	w := k.status
	w.Schemas, w.Untiered = new(k.schemas.status()), k.untieredLocked()
	if w.PollAge = mirrorcall.Never; !k.polledAt.IsZero() {
		w.PollAge = k.s.o.Clock.Since(k.polledAt)
	}
	if !k.watchedAt.IsZero() {
		w.LateCheckAge = max(1, k.s.o.Clock.Since(k.watchedAt))
	}
	w.SetLate(storedLate(k.s.o.Quorum.Image(), k.name))
	return w
}

func firstNotes(list []mirrorcall.Note) []mirrorcall.Note {
	return slices.Clone(list[:min(len(list), mirrorcall.NotesMax)])
}

// poll follows the source once, with a full sync round if the link is a standby, and returns how long to wait
// before the next poll.
func (k *linkController) poll(ctx context.Context) time.Duration {
	began, l := k.s.o.Clock.Now(), k.s.o.Quorum.Image().Link(k.name)
	from, err := k.s.source(k.name)
	var listed []mirrorcall.Note
	switch {
	case l == nil:
		return RoundEvery
	case err != nil:
	case l.Pattern == "":
		listed, err = k.followOnly(ctx, from, *l)
	default:
		listed, err = k.round(ctx, from, *l)
	}
	k.updateStatus(func(w *mirrorcall.ControllerStatus) {
		if w.Problem, w.WaitsFor = mirrorsource.ErrorOf(err), nil; err == nil {
			w.Listed = firstNotes(listed)
		}
	})
	if err != nil {
		return retryAfter
	}
	return max(RoundEvery-k.s.o.Clock.Since(began), retryAfter)
}

// round runs one sync round of a standby, which copies the committed offsets of the source's groups. It returns
// notes on the topics, partitions and groups that the round left out.
func (k *linkController) round(ctx context.Context, from Source, l meta.Link) (listed []mirrorcall.Note, err error) {
	began := k.s.o.Broker.Confirmer().Stamp()
	var r mirrorrounds.Round
	var seen *meta.Image
	var unsubscribed []mirrorcall.Note
	for pause := awaitFirst; err == nil && r.Step() != mirrorrounds.Ended; {
		switch r.Step() {
		case mirrorrounds.ReadOffsets:
			if err = k.readOffsets(ctx, from, &r); err == nil {
				unsubscribed, err = k.subscribe(ctx, l, r.Groups())
			}
		case mirrorrounds.FollowTopics:
			seen, listed, err = k.followTopics(ctx, from, l, &r)
		case mirrorrounds.ReadEnds:
			err = k.readEnds(ctx, from, &r)
		case mirrorrounds.AwaitEnds:
			err = k.await(ctx, &r, l, pause)
			pause = min(2*pause, awaitLast)
		case mirrorrounds.CopySchemas:
			err = k.copySchemas(ctx, &r)
		case mirrorrounds.CommitOffsets:
			if err = k.readOffsetsAgain(ctx, from, &r); err != nil {
				break
			}
			groups := r.Commits(uncheckedFrom(k.s.o.Quorum.Image(), k.name))
			// Store the omissions before committing: a group whose offset is lowered falls further behind than the
			// replication lag of the previous round claims.
			if err = k.storeOmitted(ctx, l, distinct(slices.Concat(listed, r.Listed()))); err != nil {
				break
			}
			copied, uncommitted := k.commit(ctx, groups)
			listed = distinct(slices.Concat(listed, r.Listed(), uncommitted, unsubscribed))
			notes := slices.Concat(listed, r.Limited(), k.followSettings(ctx, from, r.Groups(), copied))
			if err = k.storeOmitted(ctx, l, notes); err == nil {
				err = k.storeCovered(ctx, l, seen, notes)
			}
		}
	}
	if err == nil {
		err = k.noteTombstones(ctx, from, l)
	}
	if err == nil {
		_, err = k.s.submit(ctx, controller.EndRound{Link: k.name, Pattern: l.Pattern, After: l.Rounds, Began: began, Listed: len(listed)})
	}
	return listed, err
}

// followTopics runs the FollowTopics step of a sync round. It stores the topics that cannot be followed
// immediately, so that a topic name conflict is visible even while the initial copy takes hours.
func (k *linkController) followTopics(ctx context.Context, from Source, l meta.Link, r *mirrorrounds.Round) (*meta.Image,
	[]mirrorcall.Note, error) {
	f, err := k.follow(ctx, from, l)
	if err != nil {
		return nil, nil, err
	}
	r.SetTopics(f.topics)
	k.updateStatus(func(w *mirrorcall.ControllerStatus) { w.Listed = firstNotes(f.omitted) })
	return f.image, f.omitted, k.storeOmitted(ctx, l, distinct(slices.Concat(f.omitted, reappearedTopics(f.image, l, f.topics))))
}

func (k *linkController) readOffsets(ctx context.Context, from Source, r *mirrorrounds.Round) error {
	ctx, cancel := k.s.withTimeout(ctx)
	defer cancel()
	r.Begin(k.s.o.Clock.Now())
	listed, err := from.Groups(ctx, nil, false)
	if err == nil {
		k.isUntagged = listed.Untagged
	}
	r.SetOffsets(listed.Groups)
	r.NoteUnlisted(listed.Missing)
	return err
}

func (k *linkController) readOffsetsAgain(ctx context.Context, from Source, r *mirrorrounds.Round) error {
	if !r.WasInterrupted() {
		return nil
	}
	ctx, cancel := k.s.withTimeout(ctx)
	defer cancel()
	listed, err := from.Groups(ctx, nil, false)
	r.Lower(listed.Groups)
	r.NoteUnlisted(listed.Missing)
	return err
}

// readEnds reads the source's log start offsets and high watermarks by topic name. The local leaders verify the topic
// ids, using a fetch response that is newer than these high watermarks.
func (k *linkController) readEnds(ctx context.Context, from Source, r *mirrorrounds.Round) error {
	ctx, cancel := k.s.withTimeout(ctx)
	defer cancel()
	counts := map[string]int{}
	for _, t := range r.Topics() {
		counts[t.Name] = t.Partitions
	}
	starts, err := from.Offsets(ctx, mirrorsource.Start, counts)
	if err != nil {
		return err
	}
	r.SetStarts(starts)
	ends, err := from.Offsets(ctx, mirrorsource.End, counts)
	r.SetEnds(ends, k.s.o.Clock.Now())
	return err
}

// await waits for `pause`, then requests the progress of the local leaders once and passes it to the round. It
// fails the round if the link or its topics have changed in this cluster.
func (k *linkController) await(ctx context.Context, r *mirrorrounds.Round, l meta.Link, pause time.Duration) error {
	if !clock.Wait(ctx, k.s.o.Clock, pause, nil) {
		return ctx.Err()
	}
	image := k.s.o.Quorum.Image()
	if now := image.Link(k.name); now == nil || now.Pattern != l.Pattern ||
		slices.ContainsFunc(r.Topics(), func(t mirrorrounds.Topic) bool { return image.Served().TopicByID(t.ID) == nil }) {
		return mirrorsource.Errorf(mirrorsource.Failed, "the link or its topics have changed during the round")
	}
	asked := k.s.o.Clock.Now()
	progress, _ := k.s.Progress(ctx, image, k.name)
	waitsFor := r.CheckProgress(progress, asked)
	k.updateStatus(func(w *mirrorcall.ControllerStatus) { w.WaitsFor, w.Problem = firstNotes(waitsFor), nil })
	return nil
}

// commit copies the group offsets that differ locally, even if that lowers them. It returns the names of the copied
// groups, and a note for each group that failed.
func (k *linkController) commit(ctx context.Context, groups []mirrorsource.Group) (copied []string, listed []mirrorcall.Note) {
	now := k.s.o.Clock.Now()
	call := mirrorcall.Call{Kind: mirrorcall.CopyGroups, Link: k.name, Renew: now.Sub(k.renewedAt) >= renewEvery}
	if call.Renew {
		k.renewedAt = now
	}
	for _, g := range groups {
		if g.Error != nil {
			listed = append(listed, mirrorcall.Note{Group: g.Name, Partition: -1, Error: *g.Error})
			continue
		}
		call.Commits = append(call.Commits, g)
	}
	for _, result := range k.s.commit(ctx, call) {
		if result.Error != nil {
			listed = append(listed, mirrorcall.Note{Group: result.Group, Partition: -1, Error: *result.Error})
			continue
		}
		copied = append(copied, result.Group)
	}
	return copied, listed
}
