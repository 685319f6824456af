package unread

import (
	"fmt"
	"time"

	"holdfast/internal/config"
)

// Fill is how full a disk is, for topics that name groups. Followers tell their leaders, so the values never change.
type Fill int8

// The fills, each worse than the one before.
const (
	Roomy   Fill = 0
	Crowded Fill = 1 // partitions that keep records only for a group refuse producers
	Cramped Fill = 2 // every partition that names groups does: the rest of the room is for commits, which free it
)

// Disk is a data directory's file system, in bytes.
type Disk struct {
	Free, Total int64
	Reserve     int64 // below it, nothing is written
	Percent     int   // retention.groups.disk.max.percent
}

// freeAt is what is free of the disk when so many percent are used.
func (d Disk) freeAt(percent int) int64 { return d.Total - d.Total/100*int64(percent) }

// Next is the fill of a disk that had f at the last look.
func (f Fill) Next(d Disk) Fill {
	switch {
	case d.Total <= 0:
		return f
	case d.Free < 2*d.Reserve, f == Cramped && d.Free < 2*d.Reserve+d.Reserve/4:
		return Cramped
	case d.Free <= d.freeAt(d.Percent), f != Roomy && d.Free <= d.freeAt(d.Percent-config.ReopenPercent):
		return Crowded
	}
	return Roomy
}

// Refuses reports whether a partition that names groups refuses producers.
func (f Fill) Refuses(overdue bool) bool { return f >= Cramped || f == Crowded && overdue }

// Refusal is what such a producer is told. group is the one that is furthest behind, or all of them where that is not known.
func Refusal(group string) string {
	return fmt.Sprintf("a disk is nearly full, and this topic keeps its records until %s has committed them (retention.groups); "+
		"writes are accepted again when there is room", group)
}

// Trend follows how fast a disk fills. It goes by the last one or two hours.
type Trend struct{ older, newer sample }

type sample struct {
	at   time.Time
	free int64
}

// What a disk does in less than trendLeast says nothing of the next hours.
const (
	trendSpan  = time.Hour
	trendLeast = time.Minute
)

// Left notes a look at the disk, and returns how long it will take until overdue partitions refuse producers; 0: it does not fill.
func (t *Trend) Left(now time.Time, d Disk) time.Duration {
	switch s := (sample{now, d.Free}); {
	case t.older.at.IsZero() || d.Free > t.older.free:
		t.older, t.newer = s, s
	case now.Sub(t.newer.at) >= trendSpan:
		t.older, t.newer = t.newer, s
	}
	const year = 365 * 24 * time.Hour
	taken, room := t.older.free-d.Free, d.Free-max(d.freeAt(d.Percent), 2*d.Reserve)
	if taken <= 0 || room <= 0 || now.Sub(t.older.at) < trendLeast {
		return 0
	}
	if left := float64(now.Sub(t.older.at)) * float64(room) / float64(taken); left < float64(year) {
		return max(time.Second, time.Duration(left))
	}
	return 0
}
