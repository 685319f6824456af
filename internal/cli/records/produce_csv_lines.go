package records

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"unicode/utf8"
)

var errOpenQuote = errors.New(`a value starts with " and never ends`)

// isQuoteError reports whether a quoted value ends in the wrong place or not at all. The fault may then lie many lines
// before the one that was read last.
func isQuoteError(err error) bool {
	return errors.Is(err, errOpenQuote) || errors.Is(err, csv.ErrQuote)
}

// csvLines feeds a csv.Reader one line at a time, so that each row is produced as soon as it is complete.
type csvLines struct {
	lines lineReader
	rest  []byte // rest holds bytes that were read but not yet returned by Read.
	count int    // the number of lines read
	ended bool
	// row is the size in bytes of the current row so far. The caller resets it after each row.
	row int
	// rowLine is the number of the line in which the latest row begins.
	rowLine int
	// cutRow is true if reading has failed after the first line of a row.
	cutRow bool
	// empty counts the empty rows, and firstEmpty is the line number of the first.
	empty, firstEmpty int
}

// readLine appends the next line to l.rest. It skips and counts empty lines between rows, which a csv.Reader would
// skip silently.
func (l *csvLines) readLine() error {
	for {
		line, err := l.lines.next()
		if err != nil {
			l.ended, l.cutRow = true, l.row > 0
			return err
		}
		l.count++
		switch {
		case !utf8.Valid(line):
			return errNotUTF8
		case l.row > 0 || len(bytes.TrimSpace(line)) > 0:
			if l.row == 0 {
				l.rowLine = l.count
			}
			l.rest = append(l.rest, line...)
			l.row += len(line)
			return nil
		}
		l.noteEmpty()
	}
}

func (l *csvLines) noteEmpty() {
	if l.empty++; l.empty == 1 {
		l.firstEmpty = l.count
	}
}

// peek returns the first line without consuming it. If that line ends inside a quoted value, the following lines
// are included.
func (l *csvLines) peek() (string, error) {
	const most = 64 << 10
	err := l.readLine()
	for err == nil && bytes.Count(l.rest, []byte{'"'})%2 == 1 && len(l.rest) < most {
		if err = l.readLine(); errors.Is(err, io.EOF) {
			return "", errOpenQuote
		}
	}
	return string(l.rest), err
}

// Read implements io.Reader.
func (l *csvLines) Read(p []byte) (int, error) {
	if len(l.rest) == 0 {
		if err := l.readLine(); err != nil {
			return 0, err
		}
	}
	n := copy(p, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}
