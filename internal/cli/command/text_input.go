package command

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// People save text as Windows and spreadsheets do: with a byte order mark, in UTF-16, with
// CR LF at the end of a line.

// encoding is how text is stored, as far as its first bytes tell.
type encoding uint8

const (
	encodingPlain encoding = iota // UTF-8, or whatever it is
	encodingMark                  // UTF-8 behind a byte order mark
	encodingLE                    // UTF-16, little endian
	encodingBE
)

const ByteOrderMark = "\ufeff"

// encodingOf judges the first bytes of a text. certain: a byte order mark says so. Without
// one, every second byte of some is zero, as in UTF-16 with Latin letters.
func encodingOf(head []byte) (e encoding, certain bool) {
	switch {
	case bytes.HasPrefix(head, []byte(ByteOrderMark)):
		return encodingMark, true
	case bytes.HasPrefix(head, []byte{0xff, 0xfe}) && endsLines(head, 0):
		return encodingLE, true
	case bytes.HasPrefix(head, []byte{0xfe, 0xff}) && endsLines(head, 1):
		return encodingBE, true
	}
	const least, most = 4, 64
	head = head[:min(len(head), most)&^1]
	zeroes := [2]int{}
	for i, c := range head {
		if c == 0 {
			zeroes[i%2]++
		}
	}
	switch half := len(head) / 2; {
	case len(head) < least:
	case zeroes[1] == half && zeroes[0] == 0:
		return encodingLE, false
	case zeroes[0] == half && zeroes[1] == 0:
		return encodingBE, false
	}
	return encodingPlain, false
}

// endsLines reports whether the first end of a line is one of UTF-16, with its LF at that
// place of two bytes. Two bytes that look like a byte order mark may be anything.
func endsLines(head []byte, place int) bool {
	i := bytes.IndexByte(head, '\n')
	if i < 0 {
		return len(head) > 2 && len(head)%2 == 0
	}
	other := i + 1 - 2*place
	return i%2 == place && other < len(head) && head[other] == 0
}

// ReadText is readInput of a text, as UTF-8 without a byte order mark.
func (s Streams) ReadText(name string, most int64) ([]byte, error) {
	data, err := s.ReadInput(name, most)
	if err != nil {
		return nil, err
	}
	e, _ := encodingOf(data) // text has no zeroes: that is certain, too
	return io.ReadAll(newTextReader(bytes.NewReader(data), e))
}

// textReader hands out text as UTF-8, without a byte order mark and without the CR of CR LF.
type textReader struct {
	in   *bufio.Reader
	e    encoding
	mark bool   // what comes first may be a byte order mark
	out  []byte // to be handed out
}

func newTextReader(in io.Reader, e encoding) *textReader {
	return &textReader{in: bufio.NewReaderSize(in, ChunkBytes), e: e, mark: true}
}

// Read implements io.Reader. It returns as soon as there is something, and with at most one
// line, so that a terminal's line is not held back.
func (t *textReader) Read(p []byte) (int, error) {
	for len(t.out) == 0 {
		if err := t.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, t.out)
	t.out = t.out[n:]
	return n, nil
}

// fill reads until the end of a line or of what is there.
func (t *textReader) fill() error {
	for {
		r, err := t.rune()
		if err != nil {
			return err
		}
		if first := t.mark; first {
			if t.mark = false; string(r) == ByteOrderMark {
				continue
			}
		}
		if len(r) == 1 && r[0] == '\r' {
			if next, err := t.peek(); err == nil && next == '\n' {
				continue
			}
		}
		t.out = append(t.out, r...)
		if r[0] == '\n' || t.in.Buffered() < t.unit() || len(t.out) >= ChunkBytes {
			return nil
		}
	}
}

func (t *textReader) unit() int {
	if t.e == encodingLE || t.e == encodingBE {
		return 2
	}
	return 1
}

// rune is the next character in UTF-8, or in plain text the next byte.
func (t *textReader) rune() ([]byte, error) {
	if t.unit() == 1 {
		c, err := t.in.ReadByte()
		if err != nil {
			return nil, err
		}
		if t.mark && c == ByteOrderMark[0] {
			if rest, _ := t.in.Peek(2); string(rest) == ByteOrderMark[1:] {
				_, err = t.in.Discard(2)
				return []byte(ByteOrderMark), err
			}
		}
		return []byte{c}, nil
	}
	r, err := t.code()
	if err == nil && utf16.IsSurrogate(r) {
		low, err := t.code()
		if err != nil {
			return nil, err
		}
		r = utf16.DecodeRune(r, low)
	}
	return utf8.AppendRune(nil, r), err
}

func (t *textReader) code() (rune, error) {
	var b [2]byte
	if _, err := io.ReadFull(t.in, b[:]); err != nil {
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = errors.New("the text ends in the middle of a UTF-16 character")
		}
		return 0, err
	}
	return rune(t.order().Uint16(b[:])), nil
}

func (t *textReader) order() binary.ByteOrder {
	if t.e == encodingBE {
		return binary.BigEndian
	}
	return binary.LittleEndian
}

// peek is the next character, where it is one of the first 128.
func (t *textReader) peek() (byte, error) {
	b, err := t.in.Peek(t.unit())
	switch {
	case err != nil:
		return 0, err
	case len(b) == 1:
		return b[0], nil
	}
	return byte(min(t.order().Uint16(b), utf8.RuneSelf)), nil
}

// Sniffer looks at the first bytes of a stream before it hands them out.
type Sniffer struct {
	In   io.Reader
	Text bool // whatever comes is text
	Say  func(format string, args ...any)
	out  io.Reader // nil: nothing was read yet
}

// Read implements io.Reader.
func (s *Sniffer) Read(p []byte) (int, error) {
	if s.out == nil {
		if err := s.begin(); err != nil {
			return 0, err
		}
	}
	return s.out.Read(p)
}

// firstLine is where the first line ends, 0 while that is not known. The LF of UTF-16 may have
// its second byte to come.
func firstLine(head []byte) int {
	i := bytes.IndexByte(head, '\n')
	if i > 0 && i%2 == 0 && (bytes.HasPrefix(head, []byte{0xff, 0xfe}) || head[1] == 0) {
		i++
	}
	if i >= len(head) {
		return 0
	}
	return i + 1
}

func (s *Sniffer) begin() error {
	head := make([]byte, 0, 4<<10)
	for len(head) < cap(head) && firstLine(head) == 0 {
		n, err := s.In.Read(head[len(head):cap(head)])
		if head = head[:len(head)+n]; err != nil {
			if len(head) == 0 || !errors.Is(err, io.EOF) {
				return err
			}
			break
		}
	}
	s.out = io.MultiReader(bytes.NewReader(head), s.In)
	judged := head // the same bytes, however many of them came at once
	if end := firstLine(head); end > 0 {
		judged = head[:end]
	}
	e, certain := encodingOf(judged)
	switch {
	case s.Text:
		s.out = newTextReader(s.out, e)
	case certain:
		s.Say("the input starts with a byte order mark: it is read as text, without the mark and the CR of CR LF")
		s.out = newTextReader(s.out, e)
	default:
		if notice := NoticeOf(head); notice != "" {
			s.Say("%s", notice)
		}
	}
	return nil
}

// NoticeOf says what of an input's first bytes is perhaps not meant; empty: nothing.
func NoticeOf(head []byte) string {
	e, certain := encodingOf(head)
	line, _, ended := bytes.Cut(head, []byte("\n"))
	switch {
	case certain:
		return "warning: the input starts with a byte order mark, which is sent as part of the first record; --text removes it"
	case e != encodingPlain:
		return "warning: the input looks like UTF-16, but its bytes are sent unchanged; --text converts it to UTF-8"
	case ended && bytes.HasSuffix(line, []byte("\r")):
		return "warning: the lines end with CR LF, and the CR is sent as part of the key or value that ends each line; --text removes it"
	}
	return ""
}
