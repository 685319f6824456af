package datadir

import (
	"fmt"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
)

// The reserve: a hundredth of the file system within these bounds, and never
// more than an eighth of it.
const (
	reserveMin = 32 << 20
	reserveMax = 1 << 30
	spaceEvery = time.Second
)

// reserve is the free space that is kept, in bytes.
func (d *Dir) reserve() int64 {
	if d.o.ReserveBytes > 0 {
		return d.o.ReserveBytes
	}
	total := d.total.Load()
	return max(1, min(max(total/100, reserveMin), reserveMax, total/8))
}

// look asks how much space is free. Writes are refused below the reserve and
// accepted again when a quarter more than the reserve is free, so that the state
// does not flutter.
func (d *Dir) look() error {
	free, total, err := d.o.Env.FS.Space(d.o.Dir)
	if err != nil {
		d.credit.Store(d.reserve() / 2) // else every append would ask for another look
		return fmt.Errorf("free space of %s: %w", d.o.Dir, err)
	}
	d.free.Store(free)
	d.total.Store(total)
	withheld, _ := vfs.Withheld(d.o.Env.FS, d.o.Dir) // An error must not hide a full disk. The usage then looks higher.
	d.usable.Store(total - withheld)
	d.countInodes()
	reserve := d.reserve()
	d.credit.Store(max((free-reserve)/2, reserve/16))
	switch was := d.full.Load(); {
	case !was && free < reserve:
		d.full.Store(true)
		d.o.Log.Warn("disk is nearly full: writes are refused with a retriable error, reads continue", "dir", d.o.Dir, "free_bytes", free, "reserve_bytes", reserve)
	case was && free >= reserve+reserve/4:
		d.full.Store(false)
		d.o.Log.Info("disk has space again: writes are accepted", "dir", d.o.Dir, "free_bytes", free)
	}
	return nil
}

// Spend counts appended bytes that are not submitted; Submit counts its own. A fast writer could
// use up the whole reserve between two regular looks.
func (d *Dir) Spend(bytes int64) {
	d.appended.Add(bytes)
	if d.credit.Add(-bytes) < 0 {
		d.lookSoon()
	}
}

// mayReserve is log.Options.MayReserve. Partitions that are written evenly all ask at the same time.
func (d *Dir) mayReserve(bytes int64) bool {
	for {
		credit := d.credit.Load()
		if credit < bytes {
			return false
		}
		if d.credit.CompareAndSwap(credit, credit-bytes) {
			return true
		}
	}
}

// Appended is how many bytes were appended since the start.
func (d *Dir) Appended() int64 { return d.appended.Load() }

// lookSoon asks for a look at the free space: something found the disk full.
func (d *Dir) lookSoon() { clock.Signal(d.doubt) }

// Full reports whether free space is below the reserve.
func (d *Dir) Full() bool { return d.full.Load() }

// Wanted is the free space that a full directory takes writes again with.
func (d *Dir) Wanted() int64 { return d.reserve() + d.reserve()/4 }

// Room says how much space a directory has; see the methods of Dir.
type Room interface {
	Space() (free, total int64)
	Wanted() int64
}

// HasRoomToEnd reports whether a full directory still takes what ends a transaction. That gets half
// of the reserve: an open transaction holds retention back, so that nothing else would free space.
func HasRoomToEnd(r Room) bool {
	free, _ := r.Space()
	return free >= ReserveOf(r)/2
}

// HasRoomForTail reports whether it takes so many bytes that a leader had accepted before it knew of the full disk, and
// that stand before the next marker. They stop early enough to leave markers an eighth of the reserve.
func HasRoomForTail(r Room, bytes int64) bool {
	free, _ := r.Space()
	return free-bytes >= ReserveOf(r)/8*5
}

// ReserveOf is the free space below which a directory is full.
func ReserveOf(r Room) int64 { return r.Wanted() / 5 * 4 }

// Spare is how many bytes compaction may write now. It gets half of the reserve, which appends cannot
// use: otherwise a disk full of compacted topics would stay full.
func (d *Dir) Spare() (int64, error) {
	free, _, err := d.o.Env.FS.Space(d.o.Dir)
	return free - d.reserve()/2, err
}

// Space returns the free bytes and the size of the file system, as seen last. The size leaves out the blocks that
// are reserved for root, so that (total-free)/total is the usage that df shows.
func (d *Dir) Space() (free, total int64) { return d.free.Load(), d.usable.Load() }

// Inodes are scarce when less than a twentieth of them is free, and fewer than inodesPlenty.
const (
	inodesShare  = 20
	inodesPlenty = 100_000
)

// Inodes counts the inodes of a file system.
type Inodes struct{ Free, Total uint64 }

func (d *Dir) countInodes() {
	var scarce *Inodes
	if free, total := vfs.Inodes(d.o.Env.FS, d.o.Dir); free < min(total/inodesShare, inodesPlenty) {
		scarce = &Inodes{Free: free, Total: total}
	}
	d.scarceInodes.Store(scarce)
}

// ScarceInodes returns the file system's inodes, as seen last, if they are running out. Otherwise it returns nil.
func (d *Dir) ScarceInodes() *Inodes { return d.scarceInodes.Load() }
