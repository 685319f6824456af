package records

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"
)

var errOpenQuote = errors.New(`a value starts with " and never ends`)

// csvLines feeds a csv.Reader one line at a time, so that a row is sent as soon as it is complete.
type csvLines struct {
	lines lineReader
	rest  []byte // read and not handed out
	count int    // lines read
	ended bool
	// row is the bytes of the row so far. The reader of rows resets it.
	row int
	// empty counts the rows without a value; firstEmpty is the line of the first.
	empty, firstEmpty int
}

// more adds a line to rest. It passes over empty lines between rows, of which a csv.Reader would not tell.
func (l *csvLines) more() error {
	for {
		line, err := l.lines.next()
		if err != nil {
			l.ended = true
			return err
		}
		l.count++
		switch {
		case !utf8.Valid(line):
			return errNotUTF8
		case l.row > lineMax:
			return errOpenQuote
		case l.row > 0 || len(bytes.TrimSpace(line)) > 0:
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

// peek is the first line, which Read will hand out; and the next few, if it ends between quotes.
func (l *csvLines) peek() (string, error) {
	const most = 64 << 10
	err := l.more()
	for err == nil && bytes.Count(l.rest, []byte{'"'})%2 == 1 && len(l.rest) < most {
		if err = l.more(); errors.Is(err, io.EOF) {
			return "", errOpenQuote
		}
	}
	return string(l.rest), err
}

// Read implements io.Reader.
func (l *csvLines) Read(p []byte) (int, error) {
	if len(l.rest) == 0 {
		if err := l.more(); err != nil {
			return 0, err
		}
	}
	n := copy(p, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}
