package compat

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"regexp"

	"github.com/twmb/franz-go/pkg/kgo"
)

// lineFormat describes how an input line encodes a record: [HEADERS<tab>][KEY<tab>]VALUE.
type lineFormat struct {
	hasKey, hasHeaders bool
	// lenient is ignore.error: if a separator is missing, the key or headers count as absent instead of causing an
	// error.
	lenient bool

	keyEnd, headersEnd, headerKeyEnd []byte
	betweenHeaders                   *regexp.Regexp
	// null is null.marker, the text that stands for null. It is nil if there is no such text.
	null []byte
}

func newLineFormat(p *properties) lineFormat {
	f := lineFormat{
		hasKey: p.isTrue("parse.key", false), hasHeaders: p.isTrue("parse.headers", false), lenient: p.isTrue("ignore.error", false),
		keyEnd: []byte(p.exact("key.separator", "\t")), headersEnd: []byte(p.exact("headers.delimiter", "\t")),
		headerKeyEnd: []byte(p.exact("headers.key.separator", ":")),
	}
	between := p.exact("headers.separator", ",")
	var err error
	if f.betweenHeaders, err = regexp.Compile(between); err != nil {
		p.refuse("headers.separator", err.Error())
	}
	ofHeaders := map[string]bool{string(f.headersEnd): true, string(f.headerKeyEnd): true, between: true}
	if len(ofHeaders) < 3 {
		p.refuse("headers.separator", "it, headers.delimiter and headers.key.separator must all differ")
	}
	if marker, ok := p.lookup("null.marker"); ok {
		f.null = []byte(marker)
		if ofHeaders[marker] || marker == string(f.keyEnd) {
			p.refuse("null.marker", "it must differ from every separator")
		}
	}
	return f
}

// parse converts an input line to a record. The record's key and value alias `line`.
func (f lineFormat) parse(line []byte) (*kgo.Record, error) {
	r := &kgo.Record{}
	if f.hasHeaders {
		headers, rest, ok := bytes.Cut(line, f.headersEnd)
		if !ok && !f.lenient {
			return nil, fmt.Errorf("no headers delimiter %q found", f.headersEnd)
		}
		if ok {
			var err error
			if r.Headers, err = f.parseHeaders(headers); err != nil {
				return nil, err
			}
			line = rest
		}
	}
	if f.hasKey {
		key, rest, ok := bytes.Cut(line, f.keyEnd)
		if !ok && !f.lenient {
			return nil, fmt.Errorf("no key separator %q found", f.keyEnd)
		}
		if ok {
			r.Key, line = f.orNull(key), rest
		}
	}
	r.Value = f.orNull(line)
	return r, nil
}

func (f lineFormat) parseHeaders(text []byte) (all []kgo.RecordHeader, err error) {
	if f.orNull(text) == nil {
		return nil, nil
	}
	pairs := f.betweenHeaders.Split(string(text), -1)
	// Drop trailing empty strings, as Java's String.split does.
	for len(text) > 0 && len(pairs) > 0 && pairs[len(pairs)-1] == "" {
		pairs = pairs[:len(pairs)-1]
	}
	for _, pair := range pairs {
		key, value, ok := bytes.Cut([]byte(pair), f.headerKeyEnd)
		switch {
		case !ok && f.lenient:
			all = append(all, kgo.RecordHeader{Key: pair})
		case !ok:
			return nil, fmt.Errorf("no header key separator %q found", f.headerKeyEnd)
		case f.orNull(key) == nil:
			return nil, fmt.Errorf("the key of a header is the null marker %q", f.null)
		default:
			all = append(all, kgo.RecordHeader{Key: string(key), Value: f.orNull(value)})
		}
	}
	return all, nil
}

// orNull returns nil if `text` is the null marker, and otherwise a non-nil slice, so that an empty value never
// becomes a tombstone.
func (f lineFormat) orNull(text []byte) []byte {
	switch {
	case f.null != nil && bytes.Equal(text, f.null):
		return nil
	case text == nil:
		return []byte{}
	}
	return text
}

// newLineScanner returns a scanner that ends lines where Java does: at LF, CR LF and CR.
func newLineScanner(in io.Reader, longest int) *bufio.Scanner {
	s := bufio.NewScanner(in)
	s.Buffer(make([]byte, min(longest, 64<<10)), longest)
	afterCR := false
	s.Split(func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		if afterCR && len(data) > 0 && data[0] == '\n' {
			advance, data = 1, data[1:]
		}
		if end := bytes.IndexAny(data, "\r\n"); end >= 0 {
			afterCR = data[end] == '\r'
			return advance + end + 1, data[:end], nil
		}
		if atEOF && len(data) > 0 {
			return advance + len(data), data, nil
		}
		return 0, nil, nil
	})
	return s
}
