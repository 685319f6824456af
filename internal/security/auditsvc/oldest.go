package auditsvc

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/audit"
)

const (
	// oldestMax limits the size in bytes of the oldest rotated file, because that file is assembled in memory.
	oldestMax = 16 << 20
	// lineMax is the scanner's buffer limit in bytes. It is larger than any audit line.
	lineMax = 1 << 20
)

// keepChanges rewrites the oldest rotated file so that it holds only administrative changes: its own, followed by
// those of the second oldest file. The operation is idempotent, so repeating it after a power failure adds no
// duplicates.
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

// changesIn returns the newest lines about administrative changes in a rotated file, up to `limit` bytes. If the
// file is damaged, the lines after the damage are dropped, because a damaged file must not block rotation forever.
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

// newest returns the last complete lines that fit into `limit` bytes.
func newest(lines []byte, limit int) []byte {
	if len(lines) <= limit {
		return lines
	}
	from := len(lines) - limit
	return append([]byte(nil), lines[from+bytes.IndexByte(lines[from-1:], '\n'):]...)
}
