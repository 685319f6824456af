package records

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/recordjson"
)

// recordParser makes records of an input.
type recordParser interface {
	ReadRecord() (*kgo.Record, error)
}

// lineReader reads lines from a source that hands out no more than one at a time, and limits their length.
type lineReader struct {
	in  io.Reader
	buf []byte
}

func newLineReader(in io.Reader) lineReader { return lineReader{in, make([]byte, 64<<10)} }

// next is the next line with its end. io.EOF is returned alone.
func (l lineReader) next() ([]byte, error) {
	var line []byte
	for {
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
}

// jsonlParser reads what consume -f jsonl writes: one record a line. Key, value, headers and
// time count; the partition is passed on, and is -1 where a line names none.
type jsonlParser struct {
	lines          lineReader
	needsPartition bool
	encodes        bool // encodes is true with --encode.
	say            func(format string, args ...any)
	decoded        recordjson.Decoding // decoded belongs to the last line that was read.
	keepsTopics    bool                // keepsTopics is true with --keep-topics.
	topic          string              // topic is the command's argument, or "".
	// named is the topic of the first line that has one. namesSeveral is set when another line has a different one.
	named        string
	namesSeveral bool
}

// writtenRecord is recordjson.Record, as far as it says what to write. What a line may lack is
// a pointer.
type writtenRecord struct {
	Partition   json.RawMessage     `json:"partition"` // any value will do where partitions are not kept
	Topic       json.RawMessage     `json:"topic"`     // likewise where topics are not kept
	Timestamp   *int64              `json:"timestamp"`
	Headers     []recordjson.Header `json:"headers"`
	Key         *string             `json:"key"`
	KeyBase64   string              `json:"key_base64"`
	Value       json.RawMessage     `json:"value"` // nil: the line has none; null is a tombstone
	ValueBase64 string              `json:"value_base64"`
	recordjson.Decoding

	// These fields say where the record was read. They are declared so that they cause no warning.
	Offset      json.RawMessage `json:"offset"`
	LeaderEpoch json.RawMessage `json:"leader_epoch"`
	Delivery    json.RawMessage `json:"delivery_count"`
}

// ReadRecord implements recordParser.
func (p *jsonlParser) ReadRecord() (*kgo.Record, error) {
	for {
		line, err := p.lines.next()
		if err != nil {
			return nil, err
		}
		if line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte(command.ByteOrderMark))); len(line) > 0 {
			r, err := p.parse(line)
			if err == nil && p.needsPartition && r.Partition < 0 {
				return nil, errors.New(`--keep-partitions needs "partition" in every line, with a number from 0`)
			}
			return r, err
		}
	}
}

// errNotUTF8: what would become of such characters is not known.
var errNotUTF8 = errors.New("it contains bytes that are not UTF-8; save the text as UTF-8")

func (p *jsonlParser) parse(line []byte) (*kgo.Record, error) {
	if !utf8.Valid(line) {
		return nil, errNotUTF8
	}
	if string(line) == "{" {
		return nil, errors.New("the record continues on the next line, as `holdfast consume -f json` writes it; use -f jsonl there, which writes one line per record")
	}
	w, err := p.unmarshal(line)
	if err != nil {
		return nil, fmt.Errorf("not a record as written by consume -f jsonl: %w", err)
	}
	p.dropAddedNulls(&w)
	if err := p.checkDecoded(w); err != nil {
		return nil, err
	}
	p.decoded = w.Decoding
	r := &kgo.Record{Partition: -1}
	if r.Topic, err = p.topicOf(w); err != nil {
		return nil, err
	}
	if n, err := strconv.ParseUint(string(w.Partition), 10, 31); err == nil {
		r.Partition = int32(n)
	}
	if w.Timestamp != nil {
		r.Timestamp = time.UnixMilli(*w.Timestamp)
	}
	var text *string
	if w.Value != nil {
		if err := json.Unmarshal(w.Value, &text); err != nil {
			return nil, errors.New(`"value" is not a string: consume -f jsonl writes a JSON value as a string, too; ` +
				`with --decode and --encode, edit "value_decoded"`)
		}
	}
	var keyErr error
	r.Value, err = p.unprintable("value", text, w.ValueBase64)
	r.Key, keyErr = p.unprintable("key", w.Key, w.KeyBase64)
	for _, h := range w.Headers {
		key, nameErr := p.unprintable("key", &h.Key, h.KeyBase64)
		value, valueErr := p.unprintable("value", h.Value, h.ValueBase64)
		if err := cmp.Or(nameErr, valueErr); err != nil {
			return nil, fmt.Errorf("header %.60q: %w", h.Key, err)
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	}
	return r, cmp.Or(err, keyErr)
}

// topicOf returns the topic to which a line is written, or "" for the command's argument.
func (p *jsonlParser) topicOf(w writtenRecord) (string, error) {
	var named string
	isText := w.Topic == nil || json.Unmarshal(w.Topic, &named) == nil
	if p.keepsTopics {
		if !isText || cmp.Or(named, p.topic) == "" {
			return "", errors.New(`--keep-topics needs the name of a topic in "topic", or the argument TOPIC for lines without one`)
		}
		return cmp.Or(named, p.topic), nil
	}
	p.named = cmp.Or(p.named, named)
	if named != "" && named != p.named && !p.namesSeveral {
		p.namesSeveral = true
		p.say("note: the lines name several topics, such as %.249q and %.249q, and all go to %s; --keep-topics writes each to its own",
			p.named, named, p.topic)
	}
	return "", nil
}

// unmarshal reads a line, and warns of an unknown field, which is often an edit in the wrong place.
func (p *jsonlParser) unmarshal(line []byte) (w writtenRecord, _ error) {
	strict := json.NewDecoder(bytes.NewReader(line))
	strict.DisallowUnknownFields()
	unknown := strict.Decode(&w)
	if unknown == nil && strict.InputOffset() == int64(len(line)) {
		return w, nil
	}
	err := json.Unmarshal(line, &w)
	if err == nil && unknown != nil && (w.Value != nil || w.ValueBase64 != "" || w.ValueDecoded != nil) {
		p.say("warning: the %.100s is ignored, because it is outside the key and the value", strings.TrimPrefix(unknown.Error(), "json: "))
	}
	return w, err
}

// dropAddedNulls removes the nulls that a filter such as jq's {key, key_decoded} adds for a part that was not decoded.
// A null stays if it may be an edit or the decoded form of a nullable schema.
func (p *jsonlParser) dropAddedNulls(w *writtenRecord) {
	if string(w.KeyDecoded) == "null" && w.KeySchema == nil && (!p.encodes || w.Key == nil && w.KeyBase64 == "") {
		w.KeyDecoded = nil
	}
	if string(w.ValueDecoded) == "null" && w.ValueSchema == nil && (!p.encodes || string(w.Value) == "null" && w.ValueBase64 == "") {
		w.ValueDecoded = nil
	}
}

// checkDecoded refuses a line that lacks a value or contradicts itself, and warns if its decoded form is ignored.
func (p *jsonlParser) checkDecoded(w writtenRecord) error {
	isMissing, isNull := w.Value == nil && w.ValueBase64 == "", string(w.Value) == "null" && w.ValueBase64 == ""
	switch {
	case isMissing && w.ValueDecoded == nil:
		return errors.New(`not a record as written by consume -f jsonl: "value" is missing; without -f, each line is sent as it is`)
	case !p.encodes && isMissing:
		return errors.New(`the line has its value only in "value_decoded"; add --encode`)
	case isNull && w.ValueDecoded != nil && !p.encodes:
		return errors.New(`"value":null is a tombstone, but the line also has "value_decoded"; remove that field, or add --encode`)
	case isNull && w.ValueDecoded != nil:
		p.say(`warning: "value":null is ignored in a line with "value_decoded"; remove that field to write a tombstone`)
	case !p.encodes && (w.KeyDecoded != nil || w.ValueDecoded != nil):
		p.say("warning: without --encode, the original bytes are sent, and edits of key_decoded and value_decoded are ignored")
	}
	return nil
}

// unprintable is the inverse of recordjson.Printable. It refuses a text that contradicts the base64 form.
func (p *jsonlParser) unprintable(field string, text *string, encoded string) ([]byte, error) {
	switch {
	case encoded == "" && text == nil:
		return nil, nil
	case encoded == "":
		return []byte(*text), nil
	case text != nil && *text == "": // Some tools write an empty string for a null.
		p.say(`warning: the empty "%[1]s" is ignored in a line with "%[1]s_base64"`, field)
		text = nil
	}
	data, err := base64.StdEncoding.DecodeString(encoded)
	// A header's key is printed in both forms, with replacement characters in the text.
	if err == nil && text != nil && *text != string(bytes.Runes(data)) {
		err = fmt.Errorf(`"%[1]s" and "%[1]s_base64" differ; remove one of the two`, field)
	}
	return data, err
}
