package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// Rot in a log that is open is mended in place: the batches around the wrong bytes come
// from another replica, whichever has them. The replica goes on meanwhile with all that it
// can read, as a leader too, and stays in the ISR.

// corruption is rot in one segment.
type corruption struct {
	rot      *log.CorruptionError
	due      time.Time // of the next attempt
	tried    time.Time // the last one ended
	failures int
	why      error // the last one failed
	said     time.Time
}

// How soon another attempt is made where no replica had what is missing, doubling from
// first to most; and how much is asked for at once. An operator may have given the records up
// on the leader a moment ago: only where much is corrupt is the pause longer than often, so
// that there is about one attempt a second.
const (
	mendFirst = time.Second
	mendOften = 5 * time.Second
	mendMost  = time.Minute
	MendBytes = 1 << 20
)

var (
	ErrNoReplica = errors.New("no other replica can be asked")
	errNotKept   = errors.New("the disk does not keep what is written to that place")
	// errNowhere: every replica was asked, and none has what is missing.
	errNowhere = errors.New("no replica has a good copy")
	// errDeleted: the wrong bytes belong to deleted records in part, which nobody has.
	errDeleted = errors.New("the damage starts below the log start offset, where no replica has a copy; delete the records up to the end of the damage")
)

// unfitError: a replica has sent the records, and compaction has made its batches differ from those here.
type unfitError struct{ donor kafka.BrokerID }

func (e *unfitError) Error() string {
	return fmt.Sprintf("broker %d has the records, in batches that do not fit here", e.donor)
}

// hurryMending has a repair made soon that somebody waits for.
func (b *Repairer) hurryMending(c *corruption) {
	if soon := c.tried.Add(mendFirst); soon.Before(c.due) {
		c.due = soon
	}
	clock.Signal(b.repairs.kick)
}

// mendAll mends the segments whose time has come.
func (s *scrub) mendAll(ctx context.Context) {
	began := s.b.o.Env.Clock.Now()
	for _, key := range s.b.dueCorruption() {
		// A replica that does not answer must not hold everything else up.
		if ctx.Err() != nil || s.b.o.Env.Clock.Since(began) > scrubEvery {
			return
		}
		p, _ := s.b.host.ByID(key.id.TopicID, key.id.Partition)
		if p == nil {
			s.b.forgetCorruption(key)
			continue
		}
		place, err := s.b.mendOne(ctx, p, key)
		if err == nil {
			err = p.ResumeStable()
		}
		if err != nil {
			s.b.postponeMending(p, key, errors.Join(err, p.Log().SealClosed()))
			continue
		}
		s.b.forgetCorruption(key)
		if place != nil {
			s.scheduleRecheck(p, *place)
		}
	}
}

// dueCorruption lists what is to be mended now, what has waited longest first.
func (b *Repairer) dueCorruption() (keys []corruptBlock) {
	now := b.o.Env.Clock.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, c := range b.mu.corrupt {
		if !c.due.After(now) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(x, y corruptBlock) int {
		return cmp.Or(b.mu.corrupt[x].due.Compare(b.mu.corrupt[y].due), compareIDs(x.id, y.id), cmp.Compare(x.file, y.file), cmp.Compare(x.block, y.block))
	})
	return keys
}

func (b *Repairer) forgetCorruption(key corruptBlock) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.mu.corrupt, key)
}

// sayFailure is the time between two reports of the same failure.
const sayFailure = 30 * time.Minute

func (b *Repairer) postponeMending(p *partition.Partition, key corruptBlock, err error) {
	b.mu.Lock()
	say := false
	if c := b.mu.corrupt[key]; c != nil {
		c.tried, c.why = b.o.Env.Clock.Now(), err
		most := min(mendMost, max(mendOften, time.Duration(len(b.mu.corrupt))*mendFirst))
		c.due = c.tried.Add(min(most, mendFirst<<min(c.failures, 16)))
		c.failures++
		if say = c.said.IsZero() || c.tried.Sub(c.said) >= sayFailure; say {
			c.said = c.tried
		}
	}
	b.mu.Unlock()
	if say {
		b.o.Log.Error("corrupt records could not be repaired yet, because no other replica has sent its copy; trying again", "topic", p.Topic(), "partition", p.ID().Partition,
			"file", key.file, "error", err)
	}
}

// mendOne replaces what is wrong in a segment, from where rot was found to the end of its
// block, and returns where the scrub has to look once more; nil where nothing was wrong.
func (b *Repairer) mendOne(ctx context.Context, p *partition.Partition, key corruptBlock) (place *log.ScrubPlace, err error) {
	b.mu.Lock()
	c := b.mu.corrupt[key]
	b.mu.Unlock()
	if c == nil { // mended meanwhile
		return nil, nil
	}
	rot := c.rot
	for before := kafka.NoOffset; ctx.Err() == nil; {
		w, err := p.Log().Wound(rot)
		if _, rot := errors.AsType[*log.CorruptionError](err); rot {
			return place, fmt.Errorf("%w: %w", errDeleted, err)
		}
		if w == nil || err != nil {
			return place, err
		}
		if w.From <= before {
			return place, fmt.Errorf("offset %d: %w", w.From, errNotKept)
		}
		if before == kafka.NoOffset {
			at := w.Place()
			place = &at
		}
		before = w.From
		if err := b.fill(ctx, p, w); err != nil {
			if errors.Is(err, errNowhere) { // the replicas answer, and may have the others
				b.fillBehind(ctx, p, w.From)
			}
			return place, err
		}
	}
	return place, ctx.Err()
}

// fillBehind tries each known wound that begins behind an offset.
func (b *Repairer) fillBehind(ctx context.Context, p *partition.Partition, asked kafka.Offset) {
	for ctx.Err() == nil {
		wounds := p.Log().Wounds()
		next := slices.IndexFunc(wounds, func(w log.Wound) bool { return w.From > asked })
		if next < 0 {
			return
		}
		asked = wounds[next].From
		_ = b.fill(ctx, p, &wounds[next]) // what nobody has stays
	}
}

// fill asks one replica after the other for what is missing.
func (b *Repairer) fill(ctx context.Context, p *partition.Partition, w *log.Wound) error {
	failed := []error{ErrNoReplica}
	for _, from := range b.Donors(p.ID()) {
		batches, told, err := b.o.Followers.Copy(ctx, from, p.ID(), w.From, int(min(w.Size, MendBytes)))
		if err == nil && len(batches) == 0 { // as a replica does that ends before them
			err = fmt.Errorf("broker %d: %w", from, ErrNoValidBatch)
		}
		if err == nil {
			err = p.Log().Admit(w, batches, told)
		}
		if err == nil {
			err = b.heal(p, w, batches)
		}
		if errors.Is(err, logfile.ErrContent) { // one of the two was cleaned
			if remade := b.remake(ctx, p, w, from, told); remade == nil {
				err = nil
			} else {
				err = errors.Join(&unfitError{from}, err, remade)
			}
		}
		if err == nil {
			b.o.Log.Warn("corrupt records were replaced from another replica", "topic", p.Topic(), "partition", p.ID().Partition,
				"from", w.From, "to", w.To, "bytes", w.Size, "copy_of", from)
			return nil
		}
		if w.Deleted && errors.Is(err, kafka.ErrOffsetOutOfRange) {
			err = fmt.Errorf("%w: %w", errDeleted, err)
		}
		failed = append(failed, err)
	}
	if b.isNowhere(p.ID(), failed[1:]) {
		failed[0] = errNowhere
	}
	return errors.Join(failed...)
}

// isNowhere reports whether every other replica has answered that it cannot read the records.
func (b *Repairer) isNowhere(id kafka.TopicIDPartition, answers []error) bool {
	_, state, ok := b.stateOf(id)
	refuses := func(err error) bool {
		_, hasThem := errors.AsType[*unfitError](err)
		return errors.Is(err, kafka.ErrKafkaStorageError) && !hasThem
	}
	return ok && len(answers) == len(state.Replicas)-1 && !slices.ContainsFunc(answers, func(err error) bool { return !refuses(err) })
}

// heal puts batches in the place of a wound. Where they give records up, the segment is closed first.
func (b *Repairer) heal(p *partition.Partition, w *log.Wound, batches []byte) error {
	err := b.o.Dir.Heal(p.Log(), w, batches)
	if !errors.Is(err, log.ErrOpen) {
		return err
	}
	if err := p.CloseSegment(p.Log().Writes()); err != nil {
		return err
	}
	return b.o.Dir.Heal(p.Log(), w, batches)
}

// Unmended are records of an open partition that are corrupt here, and read by nobody.
type Unmended struct {
	Topic    string
	ID       kafka.TopicIDPartition
	From, To kafka.Offset // NoOffset: it is not known which
	Nowhere  bool         // no other replica has a good copy
}

// Unmended lists them by partition and offset.
func (b *Repairer) Unmended() (list []Unmended) {
	nowhere := make(map[kafka.TopicIDPartition]bool)
	b.mu.Lock()
	for key, c := range b.mu.corrupt {
		nowhere[key.id] = nowhere[key.id] || errors.Is(c.why, errNowhere)
	}
	b.mu.Unlock()
	for _, p := range b.partitions() {
		lost, known := nowhere[p.ID()]
		if !known {
			continue
		}
		if _, state, ok := b.stateOf(p.ID()); ok && len(state.Replicas) == 1 { // no attempt is needed to know that
			lost = true
		}
		u := Unmended{Topic: p.Topic(), ID: p.ID(), From: kafka.NoOffset, To: kafka.NoOffset, Nowhere: lost}
		wounds := p.Log().Wounds()
		for i := range wounds {
			u.From, u.To = wounds[i].From, wounds[i].To
			list = append(list, u)
		}
		if len(wounds) == 0 {
			list = append(list, u)
		}
	}
	return list
}

// Donors are the live replicas elsewhere, the leader first. What a replica calls committed
// is the same everywhere, whether it is in sync or not.
func (b *Repairer) Donors(id kafka.TopicIDPartition) (list []kafka.BrokerID) {
	image, state, ok := b.stateOf(id)
	if !ok {
		return nil
	}
	for _, replica := range state.Replicas {
		if replica != b.o.Self && image.Broker(replica).IsLive() {
			list = append(list, replica)
		}
	}
	slices.SortStableFunc(list, func(x, y kafka.BrokerID) int {
		return rank(state, x) - rank(state, y)
	})
	return list
}

func rank(state meta.Partition, id kafka.BrokerID) int {
	switch {
	case state.Leader == id:
		return 0
	case state.InSync(id):
		return 1
	}
	return 2
}

// stateOf is what the metadata says of a partition, by the newest image that roles are given by.
func (b *Repairer) stateOf(id kafka.TopicIDPartition) (*meta.Image, meta.Partition, bool) {
	image := b.host.LastImage()
	if image == nil {
		return nil, meta.Partition{}, false
	}
	state, ok := image.Partition(id)
	return image, state, ok
}
