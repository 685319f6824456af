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

// tornMax is the longest unreadable tail, in bytes, that counts as a torn write and not as damage. A crash tears
// only one write, which has a few lines per partition.
const tornMax = 256 << 10

// Reader reads an acknowledgement file sequentially.
type Reader struct {
	Header Header
	// The exported fields below are final once Next has returned io.EOF.
	Pause   Pause // Pause is the longest pause of the run.
	Ended   bool  // Ended is true if the run finished and wrote its end line.
	Torn    int64 // Torn counts the bytes at the end that a crash left half written.
	Damaged int64 // Damaged counts unreadable bytes elsewhere. Acknowledgements may be missing because of them.

	in   *bufio.Reader
	next []int64 // next holds, by partition, the lowest record counter that may follow.
}

// NewReader checks the file's format version, reads its header, and returns a Reader for the rest.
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

// line returns the next line and its length. For a line longer than lineMax it returns nil and the full length.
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

// Next returns the next run of acknowledged records, or io.EOF at the end of the file.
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
		// A valid line follows, so any unreadable bytes before it are damage and not a torn tail.
		r.Damaged, r.Torn = r.Damaged+r.Torn, 0
		a, understood := r.parse(text)
		if !understood {
			r.Damaged += length
		}
		if a.Count > 0 {
			return a, nil
		}
	}
}

// parse interprets a line after the header. The result has a non-zero Count only for an "ack" line.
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
	// All other kinds of line must begin with a valid partition number.
	case len(n) == 0 || !between(0, n[0], int64(len(r.next))-1):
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

// timeMax is the latest accepted time in Unix milliseconds, in the year 6429. A time after the year 9999 could not
// be encoded as JSON.
const timeMax = 1 << 47

func between(least, n, most int64) bool { return least <= n && n <= most }
