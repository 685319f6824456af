package datadir

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// pointsName is the file that recovery goes by.
const (
	pointsName    = "holdfast.points"
	pointsMax     = 64 << 20 // bytes that are believed
	pointsVersion = 1
)

// points are what is remembered of a log between two starts.
type points struct {
	recovery kafka.Offset // everything below is in synced segments
	high     kafka.Offset // a high watermark that was reached
}

// forgottenPoints are those of a log that is gone, until a file without them is stored.
type forgottenPoints struct {
	round  uint64 // the log's fence is in this round of the journal, or in a later one
	number uint64 // of Dir.mu.forgets
}

// loweredPoint is a recovery point above a cut, until a file without it is stored.
type loweredPoint struct {
	was    kafka.Offset
	number uint64 // of Dir.mu.forgets
}

// setPointsLocked changes what the next stored file says of a log.
func (d *Dir) setPointsLocked(key journal.Key, p points) {
	old, known := d.mu.points[key]
	if p.recovery < old.recovery {
		d.mu.forgets++
		d.mu.lowered[key] = loweredPoint{was: max(old.recovery, d.mu.lowered[key].was), number: d.mu.forgets}
	}
	if known && p == old {
		return
	}
	d.mu.points[key], d.mu.unstored[key] = p, struct{}{}
	if s := d.mu.byKey[key]; s != nil {
		d.exportLocked(s)
	}
}

// limitPointLocked takes a recovery point back that lies above the end of its log.
func (d *Dir) limitPointLocked(key journal.Key, end kafka.Offset) {
	if known := d.mu.points[key]; known.recovery > end {
		d.setPointsLocked(key, points{recovery: end, high: known.high})
	}
}

// believed is log.Options.Believed.
func (d *Dir) believed(key journal.Key) kafka.Offset {
	d.mu.Lock()
	defer d.mu.Unlock()
	return max(d.mu.points[key].recovery, d.mu.lowered[key].was)
}

var errPoints = errors.New("damaged")

func compareKeys(a, b journal.Key) int {
	return cmp.Or(bytes.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Generation, b.Generation))
}

func pointRows(all map[journal.Key]points) rows[journal.Key, points] {
	list := make(rows[journal.Key, points], 0, len(all))
	for key, p := range all {
		list = append(list, row[journal.Key, points]{key: key, value: p})
	}
	slices.SortFunc(list, func(a, b row[journal.Key, points]) int { return compareKeys(a.key, b.key) })
	return list
}

func encodePoints(all map[journal.Key]points) []byte { return encodeRows(pointRows(all)) }

func encodeRows(list rows[journal.Key, points]) []byte {
	b := fmt.Appendf(make([]byte, 0, 64*(1+len(list))), "version=%d\nlogs=%d\n", pointsVersion, len(list))
	topic := ""
	for i := range list {
		r := &list[i]
		if i == 0 || r.key.TopicID != list[i-1].key.TopicID {
			topic = r.key.TopicID.String()
		}
		b = append(b, topic...)
		b = appendNumbers(b, int64(r.key.Partition), int64(r.key.Generation), int64(r.value.recovery), int64(r.value.high))
	}
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

// appendNumbers ends a line with numbers, each behind a space.
func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = strconv.AppendInt(append(b, ' '), n, 10)
	}
	return append(b, '\n')
}

// decodePoints reads what encodePoints wrote. ErrNewer is final; after any other error
// recovery does without.
func decodePoints(b []byte) (map[journal.Key]points, error) {
	head, _, _ := strings.Cut(string(b[:min(len(b), 64)]), "\n")
	version, err := strconv.Atoi(strings.TrimPrefix(head, "version="))
	if err != nil {
		return nil, fmt.Errorf("%w: no version", errPoints)
	}
	if version > pointsVersion {
		return nil, fmt.Errorf("format %d: %w", version, ErrNewer)
	}
	at := bytes.LastIndex(b, []byte("checksum="))
	if at < 0 || string(b[at:]) != fmt.Sprintf("checksum=%08x\n", bin.CRC32C(b[:at])) {
		return nil, fmt.Errorf("%w: checksum", errPoints)
	}
	lines := strings.Split(strings.TrimSuffix(string(b[:at]), "\n"), "\n")
	if len(lines) < 2 || lines[1] != fmt.Sprintf("logs=%d", len(lines)-2) {
		return nil, fmt.Errorf("%w: number of logs", errPoints)
	}
	all := make(map[journal.Key]points, len(lines)-2)
	for _, line := range lines[2:] {
		key, p, err := decodePoint(line)
		if err != nil {
			return nil, fmt.Errorf("%w: line %.80q: %w", errPoints, line, err)
		}
		all[key] = p
	}
	return all, nil
}

func decodePoint(line string) (journal.Key, points, error) {
	fields := strings.Split(line, " ")
	if len(fields) != 5 {
		return journal.Key{}, points{}, fmt.Errorf("%d fields", len(fields))
	}
	id, err1 := kafka.ParseUUID(fields[0])
	partition, err2 := strconv.ParseInt(fields[1], 10, 32)
	generation, err3 := strconv.ParseUint(fields[2], 10, 32)
	recovery, err4 := strconv.ParseInt(fields[3], 10, 64)
	high, err5 := strconv.ParseInt(fields[4], 10, 64)
	key := journal.Key{TopicID: kafka.TopicID(id), Partition: kafka.PartitionIndex(partition), Generation: uint32(generation)}
	return key, points{recovery: kafka.Offset(recovery), high: kafka.Offset(high)}, errors.Join(err1, err2, err3, err4, err5)
}

// loadPoints reads the file. Where it is missing or damaged, recovery starts at the log's own
// notes, or at the start. The journal says later whether there has ever been such a file: one is
// stored before the journal gives its first round back.
func (d *Dir) loadPoints() error {
	d.mu.points, d.mu.unstored = make(map[journal.Key]points), make(map[journal.Key]struct{})
	name := path.Join(d.o.Dir, pointsName)
	b, err := vfs.ReadFile(d.o.Env.FS, name, pointsMax)
	d.storeDue = true
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	all, err := decodePoints(b)
	switch {
	case errors.Is(err, ErrNewer):
		return fmt.Errorf("data directory %s: %s: %w", d.o.Dir, pointsName, err)
	case err != nil:
		d.o.Log.Warn("recovery points are unusable; recovery takes longer", "file", name, "error", err)
	default:
		d.mu.points, d.stored, d.storeDue = all, pointRows(all), false
	}
	return nil
}

// storePoints makes the recovery points durable when they have changed. After a
// full disk (vfs.ErrNoSpace) or without a descriptor the directory goes on, and a
// later call may succeed. Callers take turns, so that what is stored last
// is what was true last.
func (d *Dir) storePoints() error {
	d.pointsTurn <- struct{}{}
	defer func() { <-d.pointsTurn }()
	d.mu.Lock()
	if len(d.mu.unstored) == 0 && !d.storeDue && !d.lostDue {
		d.mu.Unlock()
		return nil
	}
	changes := make([]row[journal.Key, points], 0, len(d.mu.unstored))
	for key := range d.mu.unstored {
		p, there := d.mu.points[key]
		changes = append(changes, row[journal.Key, points]{key, p, !there})
	}
	d.mu.unstored = make(map[journal.Key]struct{})
	forgets := d.mu.forgets
	d.mu.Unlock()
	d.stored, _ = merge(d.stored, changes, compareKeys)
	d.storeDue = true
	if err := d.Err(); err != nil {
		return err
	}
	err := d.storeLostPoints() // first: a file of points would hide that some are lost
	if err == nil {
		err = vfs.WriteFile(d.o.Env.FS, path.Join(d.o.Dir, pointsName), encodeRows(d.stored))
	}
	d.storeDue = err != nil
	d.mu.Lock()
	if err == nil {
		maps.DeleteFunc(d.mu.forgotten, func(_ journal.Key, p forgottenPoints) bool { return p.number <= forgets })
		maps.DeleteFunc(d.mu.lowered, func(_ journal.Key, p loweredPoint) bool { return p.number <= forgets })
	}
	d.mu.Unlock()
	if err == nil {
		return nil
	}
	d.writeFailed("recovery points", err)
	return fmt.Errorf("recovery points cannot be stored: %w", err)
}

// writeFailed judges a failed write of a small file, of which the old content is
// still there. A full disk, or a file that could not even be opened (no
// descriptor is left), is no reason to stop; a failed write or sync is.
func (d *Dir) writeFailed(what string, err error) {
	if errors.Is(err, vfs.ErrNoSpace) {
		d.o.Log.Warn("the disk is full; "+what+" will be written later", "dir", d.o.Dir, "error", err)
		d.lookSoon()
		return
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok && e.Op == "open" {
		d.o.Log.Warn(what+" cannot be opened; they will be written later", "dir", d.o.Dir, "error", err)
		return
	}
	d.stop(fmt.Errorf("write %s: %w", what, err))
}

// HighWatermark is the largest high watermark of an open log that its appends,
// or an earlier start, have told; 0 where none is known.
func (d *Dir) HighWatermark(key journal.Key) kafka.Offset {
	d.mu.Lock()
	defer d.mu.Unlock()
	high := d.mu.points[key].high
	if s := d.mu.byKey[key]; s != nil {
		high = max(high, s.high)
	}
	return max(high, 0)
}
