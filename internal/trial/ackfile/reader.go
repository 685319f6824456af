package ackfile

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"
)

// tornMax is the longest tail that counts as torn. A crash tears one write, and that has a few lines for each partition.
const tornMax = 256 << 10

// Reader reads a file from its start.
type Reader struct {
	Header Header
	// The other fields are complete when Next has returned io.EOF.
	Pause   Pause // the longest
	Ended   bool  // the run came to its end
	Torn    int64 // bytes at the end that a crash has left half written
	Damaged int64 // bytes elsewhere that cannot be read: acknowledgements may be missing

	in   *bufio.Reader
	next []int64 // by partition: the lowest counter that may follow
}

// NewReader reads the header.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{in: bufio.NewReaderSize(in, lineMax)}
	first, _, err := r.line()
	if err != nil && err != io.EOF {
		return nil, err
	}
	rest, ours := strings.CutPrefix(string(first), magic)
	number, err := strconv.Atoi(strings.TrimSuffix(rest, "\n"))
	if !ours || err != nil {
		return nil, errors.New("it is not a file of holdfast verify")
	}
	if number != version {
		return nil, fmt.Errorf("it has version %d, and this program reads version %d: use the program that wrote it", number, version)
	}
	if err := r.readHeader(); err != nil {
		return nil, fmt.Errorf("its second line does not say what was written to: %w", err)
	}
	r.next = make([]int64, len(r.Header.Starts))
	return r, nil
}

func (r *Reader) readHeader() error {
	line, _, err := r.line()
	if err != nil {
		return err
	}
	text, whole := textOf(line)
	header, isRun := strings.CutPrefix(text, "run ")
	if !whole || !isRun {
		return errors.New("it is damaged")
	}
	if err := json.Unmarshal([]byte(header), &r.Header); err != nil {
		return err
	}
	return r.Header.check()
}

// line is the next one and its length. One that is too long is empty.
func (r *Reader) line() (line []byte, length int64, err error) {
	for {
		line, err = r.in.ReadSlice('\n')
		length += int64(len(line))
		if !errors.Is(err, bufio.ErrBufferFull) {
			break
		}
	}
	if err == io.EOF && length > 0 {
		err = nil
	}
	if length > int64(len(line)) {
		line = nil
	}
	return line, length, err
}

// Next returns the next acknowledgements, or io.EOF.
func (r *Reader) Next() (Acks, error) {
	for {
		line, length, err := r.line()
		if err == io.EOF && (r.Ended || r.Torn > tornMax) {
			r.Damaged, r.Torn = r.Damaged+r.Torn, 0
		}
		if err != nil {
			return Acks{}, err
		}
		text, whole := textOf(line)
		if !whole {
			r.Torn += length
			continue
		}
		r.Damaged, r.Torn = r.Damaged+r.Torn, 0 // something follows, so that was no tail
		a, understood := r.parse(text)
		if !understood {
			r.Damaged += length
		}
		if a.Count > 0 {
			return a, nil
		}
	}
}

// parse reads a line behind the header. Only a line of acknowledgements has a Count.
func (r *Reader) parse(text string) (a Acks, understood bool) {
	words := strings.Split(text, " ")
	var n []int64
	for _, word := range words[1:] {
		number, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return Acks{}, false
		}
		n = append(n, number)
	}
	switch {
	case r.Ended:
	case words[0] == "end" && len(n) == 1:
		r.Ended = true
		return Acks{}, true
	case len(n) == 0 || !between(0, n[0], int64(len(r.next))-1): // the other lines begin with a partition
	case words[0] == "pause" && len(n) == 3 && between(0, n[1], math.MaxInt64/int64(time.Millisecond)) && between(0, n[2], timeMax):
		r.Pause = Pause{Partition: int32(n[0]), Length: time.Duration(n[1]) * time.Millisecond, Ended: time.UnixMilli(n[2])}
		return Acks{}, true
	case words[0] == "ack" && len(n) == 5 && between(1, n[2], countMax) &&
		between(r.next[n[0]], n[1], math.MaxUint32-n[2]) && between(NoOffset, n[3], offsetMax):
		r.next[n[0]] = n[1] + n[2]
		return Acks{Partition: int32(n[0]), Counter: uint32(n[1]), Count: uint32(n[2]), Offset: n[3], At: n[4]}, true
	}
	return Acks{}, false
}

// timeMax, in milliseconds since 1970, is in the year 6429. A time beyond 9999 could not be printed as JSON.
const timeMax = 1 << 47

func between(least, n, most int64) bool { return least <= n && n <= most }
