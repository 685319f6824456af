package restoresvc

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
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// fetcherCount is how many partitions a broker reads from the store in parallel during a restore.
	fetcherCount = 8
	// fetchFor is how long one fetch keeps starting new reads from the store.
	fetchFor = 2 * time.Second
	// storeTimeout is how long the whole store may be unresponsive before a restore reports an error.
	storeTimeout = 30 * time.Second
	// cursorsMax limits the partition cursors that one fetcher caches. Each cursor holds up to two chunk lists in
	// memory.
	cursorsMax = 128
)

// pointSource presents a restore point as the source cluster of a mirror link. It is safe for concurrent use.
type pointSource struct {
	s       *Service
	restore meta.Restore
	read    atomic.Pointer[loadedPoint]
}

type loadedPoint struct {
	archive archivestore.Archive
	topics  map[kafka.TopicID]*archive.Topic
}

// Source returns the record source for the mirror link of a running restore.
func (s *Service) Source(link string) (mirrorsvc.Records, error) {
	r := s.o.Quorum.Image().RestoreOf(link)
	if r == nil {
		return nil, mirrorsource.Errorf(mirrorsource.Missing, "%s has ended", link)
	}
	return &pointSource{s: s, restore: *r}, nil
}

// errorOf converts an archive error into an error for the mirror fetcher, with the same cause and text.
func errorOf(err error) *mirrorsource.Error {
	e := objects.ErrorOf(err)
	return &mirrorsource.Error{Cause: mirrorsource.Cause(e.Cause), Text: e.Text}
}

// Describe returns metadata for the restored topics, under their local names. Each partition gets one of
// fetcherCount pseudo-leaders, which spreads the partitions over parallel fetchers.
func (p *pointSource) Describe(_ context.Context, names []string) (mirrorsource.Cluster, error) {
	image, c := p.s.o.Quorum.Image(), mirrorsource.Cluster{Topics: map[string]mirrorsource.Topic{}}
	for _, name := range names {
		t := image.TopicByName(name)
		if t == nil || t.Mirror == nil {
			continue
		}
		described := mirrorsource.Topic{ID: t.Mirror.SourceID}
		for _, x := range t.Partitions {
			// Add Index/fetcherCount to the sum. With the remainder alone, a broker that leads every fourth
			// partition would use only two fetchers.
			fetcher := (int(t.ID[0]) + int(x.Index) + int(x.Index)/fetcherCount) % fetcherCount
			described.Partitions = append(described.Partitions, mirrorsource.Partition{Leader: fmt.Sprint("lane ", fetcher)})
		}
		c.Topics[name] = described
	}
	return c, nil
}

func (p *pointSource) Reader(string, bool) (mirrorsvc.Reader, error) {
	return &pointFetcher{pointSource: p}, nil
}

func (*pointSource) Close() {}

func (p *pointSource) point(ctx context.Context) (*loadedPoint, error) {
	if read := p.read.Load(); read != nil {
		return read, nil
	}
	c, err := p.s.point(ctx, p.restore.Origin)
	if err != nil {
		return nil, err
	}
	p.read.Store(&loadedPoint{c.Archive, c.ByID()})
	return p.read.Load(), nil
}

// pointFetcher serves mirror fetches from a restore point, and reads its partitions round-robin. It is not safe for
// concurrent use.
type pointFetcher struct {
	*pointSource
	turn     int
	step     int // step is how many bytes one read may request beyond one block. It adapts to the store's speed.
	cursors  map[kafka.TopicIDPartition]*archivestore.Cursor
	backoffs map[kafka.TopicIDPartition]damageBackoff
	// cached holds the batches of the last fetch, if that was a full (non-incremental) fetch. The mirror uses a
	// full fetch only to check its log end, and then requests the same batches again.
	cached map[pieceKey]archivestore.Piece

	// rereadAt is when each partition that damage has stopped next reads its lists again.
	rereadAt map[kafka.TopicIDPartition]time.Time

	hasExpired bool // hasExpired is true if the restore point had expired at the last check.
	checkedAt  time.Time
}

type pieceKey struct {
	id   kafka.TopicIDPartition
	from kafka.Offset
}

// orExpired replaces a missing-object error with an "expired" error if the restore point has expired. It checks the
// store at most once in fetchFor, however many partitions have missing objects.
func (l *pointFetcher) orExpired(ctx context.Context, point *loadedPoint, err error) error {
	if objects.CauseOf(err) != objects.Missing {
		return err
	}
	if !l.hasExpired && l.s.o.Clock.Since(l.checkedAt) >= fetchFor {
		l.hasExpired = objects.CauseOf(l.s.orExpired(ctx, point.archive, l.restore.Origin, err)) == archivecall.Expired
		l.checkedAt = l.s.o.Clock.Now()
	}
	if l.hasExpired {
		return archivestore.ExpiredError(l.restore.Point)
	}
	return err
}

// damageBackoff suspends reads of a partition whose damaged object was slow to fail, and holds the error to report
// meanwhile. A hanging object would otherwise use nearly all the time of a fetcher that other partitions share.
type damageBackoff struct {
	why   *mirrorsource.Error
	until time.Time
}

// backoffFactor is the backoff as a multiple of the failed read's duration. It leaves nine tenths of the time to
// the other partitions.
const backoffFactor = 9

func idOf(w mirrorsource.FetchPartition) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: w.ID, Partition: w.Partition}
}

func (l *pointFetcher) noteDamage(w mirrorsource.FetchPartition, err error, took time.Duration) {
	if took <= fetchFor {
		return
	}
	if l.backoffs == nil {
		l.backoffs = map[kafka.TopicIDPartition]damageBackoff{}
	}
	l.backoffs[idOf(w)] = damageBackoff{errorOf(err), l.s.o.Clock.Now().Add(backoffFactor * took)}
}

// expireBackoffs ends the backoffs that have elapsed. It ends all backoffs if no other partition has records left
// to read.
func (l *pointFetcher) expireBackoffs(point *loadedPoint, wants []mirrorsource.FetchPartition) {
	now := l.s.o.Clock.Now()
	maps.DeleteFunc(l.backoffs, func(_ kafka.TopicIDPartition, r damageBackoff) bool { return !now.Before(r.until) })
	hasWork := func(w mirrorsource.FetchPartition) bool {
		return l.backoffs[idOf(w)].why == nil && w.From < point.topics[w.ID].Partition(w.Partition).To
	}
	if len(l.backoffs) > 0 && !slices.ContainsFunc(wants, hasWork) {
		clear(l.backoffs)
	}
}

// Fetch reads batches for the requested partitions from the store. Like an incremental fetch session, it can omit
// partitions with nothing new. The reply is marked as throttled, because a partition without batches is only
// waiting for its turn.
func (l *pointFetcher) Fetch(ctx context.Context, f mirrorsvc.Fetch) (mirrorsvc.Reply, error) {
	ctx = objects.WithIdleTimeout(ctx, storeTimeout)
	point, err := l.point(ctx)
	if err != nil {
		return mirrorsvc.Reply{}, errorOf(err)
	}
	reply := mirrorsvc.Reply{Partitions: map[int]mirrorsource.Fetched{}, Throttled: true}
	now := l.s.o.Clock
	// A one-off fetch outside the session has only one partition, so it cannot show whether others have work.
	if f.Scope != mirrorsvc.SessionlessFetch {
		l.expireBackoffs(point, f.Partitions)
	}
	cached := l.cached
	l.cached = map[pieceKey]archivestore.Piece{}
	room, began, first, isIdle := f.MaxBytes, now.Now(), l.turn, f.Scope == mirrorsvc.IncrementalFetch
	for n := range f.Partitions {
		i := (first + n) % len(f.Partitions)
		w := f.Partitions[i]
		part := point.topics[w.ID].Partition(w.Partition)
		answer := mirrorsource.Fetched{Start: part.From, Stable: part.To, End: part.To, OutOfRange: w.From < part.From || w.From > part.To}
		isIdle = isIdle && w.From == part.To
		answer.Error = l.backoffs[idOf(w)].why
		for from := w.From; answer.Error == nil && !answer.OutOfRange && from < part.To && room > 0 && now.Since(began) < fetchFor; {
			asked := now.Now()
			var err error
			piece, isRead := cached[pieceKey{idOf(w), from}]
			if !isRead {
				piece, err = l.readOrSkip(ctx, point, w, from, room)
			}
			if archivestore.IsDamage(err) {
				err = l.orExpired(ctx, point, err)
				l.noteDamage(w, err, now.Since(asked))
				if answer.Batches == nil { // If batches were already read, return them now; the next fetch reports the error.
					answer.Error = errorOf(err)
				}
				break
			}
			if err != nil {
				return mirrorsvc.Reply{}, errorOf(err)
			}
			if f.Scope == mirrorsvc.FullFetch {
				l.cached[pieceKey{idOf(w), from}] = piece
			}
			answer.Batches = join(answer.Batches, piece.Batches)
			from, room, l.turn = piece.End, room-max(len(piece.Batches), archive.BlockBytes/16), i+1
			if room < archive.BlockBytes {
				room = 0
			}
		}
		if f.Scope != mirrorsvc.IncrementalFetch || answer.Batches != nil || answer.Error != nil || answer.OutOfRange {
			reply.Partitions[i] = answer
		}
	}
	if isIdle {
		clock.Wait(ctx, now, f.Wait, nil)
	}
	return reply, nil
}

// readPiece reads from the cursor, and adapts the read size to about what the network transfers in fetchFor. Larger
// reads are avoided because records arrive only when a read ends, and are all lost if the read fails.
func (l *pointFetcher) readPiece(ctx context.Context, cursor *archivestore.Cursor, from kafka.Offset, room int) (archivestore.Piece,
	error) {
	began := l.s.o.Clock.Now()
	piece, err := cursor.ReadAhead(ctx, from, min(room, archive.BlockBytes+l.step))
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

func (l *pointFetcher) cursor(ctx context.Context, point *loadedPoint, w mirrorsource.FetchPartition) *archivestore.Cursor {
	id := idOf(w)
	if l.cursors[id] == nil {
		if l.cursors == nil || len(l.cursors) >= cursorsMax {
			l.cursors = map[kafka.TopicIDPartition]*archivestore.Cursor{}
		}
		l.cursors[id] = point.archive.Cursor(point.topics[w.ID], w.Partition)
	}
	return l.cursors[id].Rebuilding(l.restore.Point, func(damage error) {
		l.s.o.Log.Warn("a restore reads the chunks of a partition without their list, which is damaged", "restore", l.restore.Number,
			"topic", w.Topic, "partition", w.Partition, "error", damage)
		l.s.o.Damaged(ctx, Damage{l.restore.Origin, point.topics[w.ID], w.Partition, damage})
	})
}
