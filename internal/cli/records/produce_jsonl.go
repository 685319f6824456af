package records

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/recordjson"
)

// recordParser makes records of an input.
type recordParser interface {
	ReadRecord() (*kgo.Record, error)
}

// lineReader reads lines from a source that hands out no more than one at a time.
type lineReader struct {
	in  io.Reader
	buf []byte
}

func newLineReader(in io.Reader) lineReader { return lineReader{in, make([]byte, 64<<10)} }

// lineMax bounds a line that never ends.
const lineMax = 256 << 20

// next is the next line with its end. io.EOF is returned alone.
func (l lineReader) next() ([]byte, error) {
	var line []byte
	for len(line) < lineMax {
		n, err := l.in.Read(l.buf)
		if line = append(line, l.buf[:n]...); bytes.HasSuffix(line, []byte("\n")) {
			return line, nil
		}
		if err != nil {
			if len(line) > 0 && errors.Is(err, io.EOF) {
				return line, nil
			}
			return nil, err
		}
	}
	return nil, fmt.Errorf("a line is longer than %s", display.BytesText(lineMax))
}

// jsonlParser reads what consume -f jsonl writes: one record a line. Key, value, headers and
// time count; the partition is passed on, and is -1 where a line names none.
type jsonlParser struct {
	lines          lineReader
	needsPartition bool
	readsDecoded   bool
	decoded        recordjson.Decoding // decoded belongs to the last line that was read, if readsDecoded is true.
}

// writtenRecord is recordjson.Record, as far as it says what to write. What a line may lack is
// a pointer.
type writtenRecord struct {
	Partition   json.RawMessage     `json:"partition"` // any value will do where partitions are not kept
	Timestamp   *int64              `json:"timestamp"`
	Headers     []recordjson.Header `json:"headers"`
	Key         *string             `json:"key"`
	KeyBase64   string              `json:"key_base64"`
	Value       json.RawMessage     `json:"value"` // nil: the line has none; null is a tombstone
	ValueBase64 string              `json:"value_base64"`
}

// ReadRecord implements recordParser.
func (p *jsonlParser) ReadRecord() (*kgo.Record, error) {
	for {
		line, err := p.lines.next()
		if err != nil {
			return nil, err
		}
		if line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte(command.ByteOrderMark))); len(line) > 0 {
			r, err := parseWritten(line)
			if p.decoded = (recordjson.Decoding{}); err == nil && p.readsDecoded {
				err = json.Unmarshal(line, &p.decoded)
			}
			if err == nil && p.needsPartition && r.Partition < 0 {
				return nil, errors.New(`--keep-partitions needs "partition" in every line, with a number from 0`)
			}
			return r, err
		}
	}
}

// errNotUTF8: what would become of such characters is not known.
var errNotUTF8 = errors.New("it contains bytes that are not UTF-8; save the text as UTF-8")

func parseWritten(line []byte) (*kgo.Record, error) {
	if !utf8.Valid(line) {
		return nil, errNotUTF8
	}
	if string(line) == "{" {
		return nil, errors.New("the record continues on the next line, as `holdfast consume -f json` writes it; use -f jsonl there, which writes one line per record")
	}
	var w writtenRecord
	if err := json.Unmarshal(line, &w); err != nil {
		return nil, fmt.Errorf("not a record as written by consume -f jsonl: %w", err)
	}
	if w.Value == nil && w.ValueBase64 == "" {
		return nil, errors.New(`not a record as written by consume -f jsonl: "value" is missing; without -f, each line is sent as it is`)
	}
	r := &kgo.Record{Partition: -1}
	if n, err := strconv.ParseUint(string(w.Partition), 10, 31); err == nil {
		r.Partition = int32(n)
	}
	if w.Timestamp != nil {
		r.Timestamp = time.UnixMilli(*w.Timestamp)
	}
	var text *string
	if w.Value != nil {
		if err := json.Unmarshal(w.Value, &text); err != nil {
			return nil, errors.New(`"value" is not a string: consume -f jsonl writes a JSON value as a string, too`)
		}
	}
	var err, err2 error
	r.Value, err = unprintable(text, w.ValueBase64)
	r.Key, err2 = unprintable(w.Key, w.KeyBase64)
	for _, h := range w.Headers {
		key, err3 := unprintable(&h.Key, h.KeyBase64)
		value, err4 := unprintable(h.Value, h.ValueBase64)
		err = display.CmpOr(err, display.CmpOr(err3, err4))
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	}
	return r, display.CmpOr(err, err2)
}

// unprintable undoes printable.
func unprintable(text *string, encoded string) ([]byte, error) {
	switch {
	case encoded != "":
		return base64.StdEncoding.DecodeString(encoded)
	case text != nil:
		return []byte(*text), nil
	}
	return nil, nil
}
