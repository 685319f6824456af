package restorer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/source"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// lanes is how many partitions a broker reads from the store at once.
	lanes = 8
	// fetchFor is when a fetch begins no further read.
	fetchFor = 2 * time.Second
	// storePatience is how long the whole store may be silent before a restore says so.
	storePatience = 30 * time.Second
	// cursorsMax bounds those that a lane keeps. Each has up to two lists of chunks.
	cursorsMax = 128
)

// pointSource is a point as the source of a link. It is safe for concurrent use.
type pointSource struct {
	s       *Service
	restore meta.Restore
	read    atomic.Pointer[readPoint]
}

type readPoint struct {
	archive archive.Archive
	topics  map[kafka.TopicID]*catalog.Topic
}

// Source is that of the link of a restore.
func (s *Service) Source(link string) (mirror.Records, error) {
	r := s.o.Quorum.Image().RestoreOf(link)
	if r == nil {
		return nil, source.Errorf(source.Missing, "%s has ended", link)
	}
	return &pointSource{s: s, restore: *r}, nil
}

// errorOf keeps the cause of the store.
func errorOf(err error) *source.Error {
	e := objects.ErrorOf(err)
	return &source.Error{Cause: source.Cause(e.Cause), Text: e.Text}
}

// Describe has the topics under their names here, and a lane in the place of each leader.
func (p *pointSource) Describe(_ context.Context, names []string) (source.Cluster, error) {
	image, c := p.s.o.Quorum.Image(), source.Cluster{Topics: map[string]source.Topic{}}
	for _, name := range names {
		t := image.TopicByName(name)
		if t == nil || t.Mirror == nil {
			continue
		}
		described := source.Topic{ID: t.Mirror.SourceID}
		for _, x := range t.Partitions {
			// With the remainder alone, one of four brokers would get two lanes.
			lane := (int(t.ID[0]) + int(x.Index) + int(x.Index)/lanes) % lanes
			described.Partitions = append(described.Partitions, source.Partition{Leader: fmt.Sprint("lane ", lane)})
		}
		c.Topics[name] = described
	}
	return c, nil
}

func (p *pointSource) Reader(string, bool) (mirror.Reader, error) { return &lane{pointSource: p}, nil }

func (*pointSource) Close() {}

func (p *pointSource) point(ctx context.Context) (*readPoint, error) {
	if read := p.read.Load(); read != nil {
		return read, nil
	}
	c, err := p.s.point(ctx, p.restore.Origin)
	if err != nil {
		return nil, err
	}
	p.read.Store(&readPoint{c.Archive, c.ByID()})
	return p.read.Load(), nil
}

// lane reads partitions in turn. It is for one goroutine.
type lane struct {
	*pointSource
	turn    int
	step    int // the bytes that one read may have beyond a block
	cursors map[kafka.TopicIDPartition]*archive.Cursor
	resting map[kafka.TopicIDPartition]rest
	// spare is what the last fetch has read, if that was a whole one. A mirror only checks its end by that, and asks for the same again.
	spare map[place]archive.Piece

	hasExpired bool // the point, when it last looked
	lookedAt   time.Time
}

type place struct {
	id   kafka.TopicIDPartition
	from kafka.Offset
}

// orExpired lists the points at most once in fetchFor, however many partitions miss an object.
func (l *lane) orExpired(ctx context.Context, point *readPoint, err error) error {
	if objects.CauseOf(err) != objects.Missing {
		return err
	}
	if !l.hasExpired && l.s.o.Clock.Since(l.lookedAt) >= fetchFor {
		l.hasExpired = objects.CauseOf(l.s.orExpired(ctx, point.archive, l.restore.Origin, err)) == archivecall.Expired
		l.lookedAt = l.s.o.Clock.Now()
	}
	if l.hasExpired {
		return archive.ExpiredError(l.restore.Point)
	}
	return err
}

// rest is the damage of a partition that took long to show, and until when the store is not asked again. An object that hangs
// would otherwise take nearly all the time of the other partitions in its lane.
type rest struct {
	why   *source.Error
	until time.Time
}

// restFactor leaves the others nine tenths of the time.
const restFactor = 9

func idOf(w source.Want) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: w.ID, Partition: w.Partition}
}

func (l *lane) noteDamage(w source.Want, err error, took time.Duration) {
	if took <= fetchFor {
		return
	}
	if l.resting == nil {
		l.resting = map[kafka.TopicIDPartition]rest{}
	}
	l.resting[idOf(w)] = rest{errorOf(err), l.s.o.Clock.Now().Add(restFactor * took)}
}

// endRests ends those whose time is over, and all when no other partition has records left.
func (l *lane) endRests(point *readPoint, wants []source.Want) {
	now := l.s.o.Clock.Now()
	maps.DeleteFunc(l.resting, func(_ kafka.TopicIDPartition, r rest) bool { return !now.Before(r.until) })
	hasWork := func(w source.Want) bool {
		return l.resting[idOf(w)].why == nil && w.From < point.topics[w.ID].Partition(w.Partition).To
	}
	if len(l.resting) > 0 && !slices.ContainsFunc(wants, hasWork) {
		clear(l.resting)
	}
}

// Fetch leaves out the partitions without news, as a fetch session does. The reply counts as throttled, because a partition without
// batches only waits for its turn.
func (l *lane) Fetch(ctx context.Context, f mirror.Fetch) (mirror.Reply, error) {
	ctx = objects.Impatient(ctx, storePatience)
	point, err := l.point(ctx)
	if err != nil {
		return mirror.Reply{}, errorOf(err)
	}
	reply := mirror.Reply{Answers: map[int]source.Fetched{}, Throttled: true}
	now := l.s.o.Clock
	if f.Scope != mirror.Aside { // that has only one of the partitions
		l.endRests(point, f.Wants)
	}
	spare := l.spare
	l.spare = map[place]archive.Piece{}
	room, began, first, isIdle := f.MaxBytes, now.Now(), l.turn, f.Scope == mirror.Changes
	for n := range f.Wants {
		i := (first + n) % len(f.Wants)
		w := f.Wants[i]
		part := point.topics[w.ID].Partition(w.Partition)
		answer := source.Fetched{Start: part.From, Stable: part.To, End: part.To, OutOfRange: w.From < part.From || w.From > part.To}
		isIdle = isIdle && w.From == part.To
		answer.Error = l.resting[idOf(w)].why
		for from := w.From; answer.Error == nil && !answer.OutOfRange && from < part.To && room > 0 && now.Since(began) < fetchFor; {
			asked := now.Now()
			var err error
			piece, isRead := spare[place{idOf(w), from}]
			if !isRead {
				piece, err = l.readPiece(ctx, l.cursor(point, w), from, room)
			}
			if archive.IsDamage(err) {
				took := now.Since(asked)
				l.s.o.Damaged(ctx, Damage{l.restore.Origin, point.topics[w.ID], w.Partition, err})
				err = l.orExpired(ctx, point, err)
				l.noteDamage(w, err, took)
				if answer.Batches == nil { // else the next fetch says it
					answer.Error = errorOf(err)
				}
				break
			}
			if err != nil {
				return mirror.Reply{}, errorOf(err)
			}
			if f.Scope == mirror.Whole {
				l.spare[place{idOf(w), from}] = piece
			}
			answer.Batches = join(answer.Batches, piece.Batches)
			from, room, l.turn = piece.End, room-max(len(piece.Batches), catalog.BlockBytes/16), i+1
			if room < catalog.BlockBytes {
				room = 0
			}
		}
		if f.Scope != mirror.Changes || answer.Batches != nil || answer.Error != nil || answer.OutOfRange {
			reply.Answers[i] = answer
		}
	}
	if isIdle {
		clock.Wait(ctx, now, f.Wait, nil)
	}
	return reply, nil
}

// readPiece asks for about what the link carries in fetchFor. Records arrive only at the end of a read, and are lost with its failure.
func (l *lane) readPiece(ctx context.Context, cursor *archive.Cursor, from kafka.Offset, room int) (archive.Piece, error) {
	began := l.s.o.Clock.Now()
	piece, err := cursor.Read(ctx, from, min(room, catalog.BlockBytes+l.step))
	switch took := l.s.o.Clock.Since(began); {
	case err != nil || took > fetchFor:
		l.step /= 4
	case took < fetchFor/2:
		l.step = max(l.step, 2*len(piece.Batches))
	}
	return piece, err
}

func join(first, second []byte) []byte {
	if first == nil {
		return second
	}
	return append(first, second...)
}

func (l *lane) cursor(point *readPoint, w source.Want) *archive.Cursor {
	id := idOf(w)
	if l.cursors[id] == nil {
		if l.cursors == nil || len(l.cursors) >= cursorsMax {
			l.cursors = map[kafka.TopicIDPartition]*archive.Cursor{}
		}
		l.cursors[id] = point.archive.Cursor(point.topics[w.ID], w.Partition)
	}
	return l.cursors[id]
}
