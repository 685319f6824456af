package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	ringSize    = 64 << 20
	roundMax    = 256 << 10 // a larger round is synced in its segments
	entryHeader = 24
	page        = 4096 // direct writes begin and end at one
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// journal is one ring file for small appends of every partition. It shows how fast such a
// file can be; nothing reads it back. The mutex of the disk guards add and take.
type journal struct {
	file         *os.File
	at           int64 // where the next round goes
	active, idle *round
	mu           sync.Mutex // guards what follows
	used         int64      // bytes since the last checkpoint
	checkpoints  bool       // one is under way
}

// round is what becomes durable with one write.
type round struct {
	memory []byte // begins at a page
	size   int
	large  bool // it has more than roundTimeout, and its segments are synced instead
}

func newJournal(dir string) (*journal, error) {
	path := filepath.Join(dir, "journal")
	if err := writeRing(path); err != nil {
		return nil, err
	}
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_DIRECT|unix.O_DSYNC, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s for direct writes: %w", path, err)
	}
	j := &journal{file: os.NewFile(uintptr(fd), path)}
	for _, r := range []**round{&j.active, &j.idle} {
		memory, err := unix.Mmap(-1, 0, roundMax+2*page, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
		if err != nil {
			return nil, err
		}
		*r = &round{memory: memory}
	}
	return j, nil
}

// writeRing fills the file once, so that later writes change no metadata of the file system.
func writeRing(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	zeros := make([]byte, 1<<20)
	for range ringSize / len(zeros) {
		if _, err := f.Write(zeros); err != nil {
			return err
		}
	}
	return f.Sync()
}

func (j *journal) add(seq int64, partition int, batch []byte) {
	r := j.active
	if r.large || r.size+len(batch)+entryHeader > roundMax {
		r.large = true
		return
	}
	h := r.memory[r.size:]
	binary.LittleEndian.PutUint32(h, uint32(len(batch)))
	binary.LittleEndian.PutUint32(h[4:], uint32(partition))
	binary.LittleEndian.PutUint64(h[8:], uint64(seq))
	binary.LittleEndian.PutUint32(h[16:], crc32.Checksum(batch, castagnoli))
	r.size += entryHeader + copy(h[entryHeader:], batch)
}

// take ends the active round, which the caller commits before it takes the next one.
func (j *journal) take() *round {
	r := j.active
	j.active, j.idle = j.idle, nil
	return r
}

// commit makes the round durable; dirty are the segments that were written.
func (j *journal) commit(r *round, dirty func() []*os.File) {
	if r.large {
		syncAll(dirty())
	} else if r.size > 0 {
		j.write(r)
		j.makeRoom(dirty)
	}
	r.size, r.large = 0, false
	j.idle = r
}

func (j *journal) write(r *round) {
	size := (r.size + page - 1) / page * page
	clear(r.memory[r.size:size])
	if j.at+int64(size) > ringSize {
		j.at = 0
	}
	if _, err := unix.Pwrite(int(j.file.Fd()), r.memory[:size], j.at); err != nil {
		stop("write the journal", err)
	}
	j.at += int64(size)
	j.mu.Lock()
	j.used += int64(size)
	j.mu.Unlock()
}

// makeRoom syncs segments in the background when half of the ring is used, and at once
// when it is nearly full.
func (j *journal) makeRoom(dirty func() []*os.File) {
	j.mu.Lock()
	used := j.used
	full, begin := used > ringSize-2*roundMax, used > ringSize/2 && !j.checkpoints
	j.checkpoints = j.checkpoints || begin && !full
	j.mu.Unlock()
	switch {
	case full:
		syncAll(dirty())
		j.mu.Lock()
		j.used = 0
		j.mu.Unlock()
	case begin:
		go func() {
			for _, f := range dirty() { // one after the other, so that the journal has the disk in between
				_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE) // a hint
				syncOne(f)
			}
			j.mu.Lock()
			j.used, j.checkpoints = max(0, j.used-used), false
			j.mu.Unlock()
		}()
	}
}
