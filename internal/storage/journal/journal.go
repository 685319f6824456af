package journal

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/vfs"
)

// Errors that callers tell apart.
var (
	// ErrFull: the round does not fit before the oldest live one. Sync the data
	// in its segments, or Release.
	ErrFull = errors.New("journal is full")
	// ErrNewer: the file was written by a newer version of this program.
	ErrNewer = errors.New("written by a newer version; start that version, or a newer one")
	// ErrClosed: the journal was closed.
	ErrClosed = errors.New("journal is closed")
)

// CorruptionError is a journal that cannot be trusted: what it held may have
// been acknowledged. Nothing is repaired by guessing.
type CorruptionError struct {
	File     string
	Position int64 // in bytes
	Cause    string
}

// Error says where and why.
func (e *CorruptionError) Error() string {
	return fmt.Sprintf("journal %s at %d: %s", e.File, e.Position, e.Cause)
}

// liveRound is a round that no checkpoint covers yet.
type liveRound struct {
	seq      uint64
	pos, end int64
}

// Journal is an open ring. See the package comment for who may call what.
type Journal struct {
	o      Options
	first  int64 // prewritten at creation, in bytes
	file   vfs.File
	direct bool // the file is past the page cache
	id     [16]byte
	super  super // as it was written last; belongs to whoever calls Release
	block  []byte
	busy   atomic.Bool // a round is being written
	// growPause counts calls of Grow that do nothing, after the disk was full.
	growPause int
	// remains is what Erase has to do, but for where the rounds from unseen on have been written since.
	// Both belong to whoever calls Release.
	remains releasedBlocks
	unseen  uint64

	mu struct {
		sync.Mutex
		size    int64 // of the prewritten file
		next    uint64
		head    int64 // where the next round goes, if it fits
		lap     uint32
		tail    uint64
		live    []liveRound
		failed  error
		used    int64 // bytes of live rounds
		rounds  int64
		written int64
		zeroed  int64
		// writing is where a round is being written. erased is closed when erasing is done with.
		writing, erasing span
		erased           chan struct{}
	}
}

// Commit writes the round and returns when it is on stable storage, with its
// sequence number. ErrFull leaves the round as it was. Any other error is for
// ever: what reached the disk is unknown.
func (j *Journal) Commit(r *Round) (seq uint64, err error) {
	invariant.Check(!j.busy.Swap(true), "two rounds of journal %s at once", j.o.Name)
	defer j.busy.Store(false)
	length := r.Bytes()
	j.mu.Lock()
	if j.mu.failed != nil {
		defer j.mu.Unlock()
		return 0, j.mu.failed
	}
	pos, ok := j.place(length)
	if !ok {
		j.mu.Unlock()
		return 0, ErrFull
	}
	info := roundInfo{seq: j.mu.next, tail: j.mu.tail, lap: j.mu.lap, position: pos}
	if pos != j.mu.head {
		info.lap++
	}
	j.mu.writing = span{pos, pos + length}
	inTheWay, erased := j.mu.writing.overlaps(j.mu.erasing), j.mu.erased
	j.mu.Unlock()
	if inTheWay {
		<-erased
	}

	b := r.seal(info, j.id)
	if err := j.write(b, pos); err != nil {
		return 0, j.fail(fmt.Errorf("write journal round %d: %w", info.seq, err))
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.mu.next++
	j.mu.writing = span{}
	j.mu.head, j.mu.lap = pos+length, info.lap
	j.mu.live = append(j.mu.live, liveRound{seq: info.seq, pos: pos, end: pos + length})
	j.mu.used += length
	j.mu.rounds++
	j.mu.written += length
	return info.seq, nil
}

// Fits reports whether Commit would find room now for the round and so many entries more
// without payloads. Nobody else commits meanwhile.
func (j *Journal) Fits(r *Round, more int) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, ok := j.place(r.Bytes() + int64(more)*EntryMax)
	return ok
}

// EntryMax is more than an entry takes without its payload, in bytes.
const EntryMax = 256

// place finds room for length bytes: after the newest round, or at the start of
// the ring, and never over a live round. The caller holds mu.
func (j *Journal) place(length int64) (int64, bool) {
	if len(j.mu.live) == 0 {
		if j.mu.head+length <= j.mu.size {
			return j.mu.head, true
		}
		return ringStart, ringStart+length <= j.mu.size
	}
	oldest := j.mu.live[0].pos
	if j.mu.head > oldest {
		if j.mu.head+length <= j.mu.size {
			return j.mu.head, true
		}
		return ringStart, ringStart+length <= oldest
	}
	return j.mu.head, j.mu.head+length <= oldest
}

// write returns when b is on stable storage: the file is opened that way.
func (j *Journal) write(b []byte, pos int64) error {
	_, err := j.file.WriteAt(b, pos)
	return err
}

func (j *Journal) fail(err error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.mu.failed == nil {
		j.mu.failed = err
	}
	return j.mu.failed
}

// Release says that everything in rounds up to upTo is on stable storage in its
// segments. The space is used again only after the new tail is in the
// superblock.
func (j *Journal) Release(upTo uint64) error {
	j.mu.Lock()
	n := 0
	for n < len(j.mu.live) && j.mu.live[n].seq <= upTo {
		n++
	}
	failed, tail := j.mu.failed, j.mu.tail
	s := super{size: j.mu.size, lap: j.mu.lap}
	if n > 0 {
		tail = j.mu.live[n-1].seq + 1
	}
	j.mu.Unlock()
	if failed != nil || n == 0 {
		return failed
	}
	s.tail = tail
	if !j.o.Plants(mutantForgetTail) {
		if err := j.writeSuper(s); err != nil {
			return j.fail(err)
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, l := range j.mu.live[:n] {
		j.mu.used -= l.end - l.pos
		j.remains.mark(span{l.pos, l.end}, l.seq)
	}
	j.mu.live = append(j.mu.live[:0], j.mu.live[n:]...)
	j.mu.tail = tail
	return nil
}

// Usage tells how much of the ring no checkpoint covers, its size, and the
// sequence numbers [oldest, next) of the live rounds.
type Usage struct {
	Used, Size   int64  // bytes
	Oldest, Next uint64 // equal when no round is live
	Rounds       int64  // committed since the journal was opened
	Written      int64  // bytes of them
	Erased       int64  // bytes that Erase has written
}

// Usage returns the state of the ring.
func (j *Journal) Usage() Usage {
	j.mu.Lock()
	defer j.mu.Unlock()
	u := Usage{Used: j.mu.used, Size: j.mu.size - ringStart,
		Oldest: j.mu.next, Next: j.mu.next, Rounds: j.mu.rounds, Written: j.mu.written, Erased: j.mu.zeroed}
	if len(j.mu.live) > 0 {
		u.Oldest = j.mu.live[0].seq
	}
	return u
}

// Close closes the file. clean says that everything is on stable storage in its
// segments: the next Open has nothing to read. Nobody may be in Commit, Release,
// Grow or Erase.
func (j *Journal) Close(clean bool) error {
	j.mu.Lock()
	failed := j.mu.failed
	s := super{tail: j.mu.next, size: j.mu.size, lap: j.mu.lap, clean: true}
	if j.mu.failed == nil {
		j.mu.failed = ErrClosed
	}
	j.mu.Unlock()
	var err error
	if clean && failed == nil {
		err = j.writeSuper(s)
	}
	return errors.Join(err, j.file.Close())
}
