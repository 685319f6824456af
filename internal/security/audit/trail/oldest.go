package trail

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/audit"
)

const (
	// oldestMax bounds the oldest part, which is put together in memory.
	oldestMax = 16 << 20
	// lineMax is more than any line has.
	lineMax = 1 << 20
)

// keepChanges adds to the oldest part what the one before it tells of changes, and drops
// everything else from it. If the power goes before the other part is replaced, this happens
// again, and adds nothing twice.
func (f *file) keepChanges() error {
	limit := int(min(f.partMax, oldestMax))
	oldest, err := f.changesIn(parts-1, limit)
	if err != nil {
		return err
	}
	next, err := f.changesIn(parts-2, limit)
	if err != nil {
		return err
	}
	if !bytes.HasSuffix(oldest, next) {
		oldest = newest(append(oldest, next...), limit)
	}
	return vfs.WritePrivateFile(f.fs, f.part(parts-1), oldest)
}

// changesIn returns the newest lines of a part that tell of changes. A part that is damaged must
// not stop the log for ever: what lies behind the damage is given up.
func (f *file) changesIn(part, limit int) (found []byte, err error) {
	h, err := f.fs.OpenFile(f.part(part), 0)
	if err != nil {
		return nil, err
	}
	defer h.Close()
	size, err := h.Size()
	if err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(io.NewSectionReader(h, 0, size))
	lines.Buffer(nil, lineMax)
	for lines.Scan() {
		if !audit.IsChange(lines.Bytes()) {
			continue
		}
		found = append(append(found, lines.Bytes()...), '\n')
		if len(found) > 2*limit {
			found = newest(found, limit)
		}
	}
	if err := lines.Err(); err != nil && !vfs.BadSector(err) && !errors.Is(err, bufio.ErrTooLong) {
		return nil, err
	}
	return newest(found, limit), nil
}

// newest returns the last whole lines that fit into limit bytes.
func newest(lines []byte, limit int) []byte {
	if len(lines) <= limit {
		return lines
	}
	from := len(lines) - limit
	return append([]byte(nil), lines[from+bytes.IndexByte(lines[from-1:], '\n'):]...)
}
