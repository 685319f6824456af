package records

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
)

// csvParser makes a JSON object of each row, with the names of the first one. Every value
// stays the text that it is: what 1,5 or 01/02/2026 means, the file does not say.
type csvParser struct {
	lines  lineReader
	key    string // the column of the key; empty: none
	comma  rune   // 0: the first row tells
	header []string
	at     int  // the key's column, -1: none
	spaced bool // a blank follows each comma
}

// row reads the next row that has anything in it. A quoted value may span lines.
func (p *csvParser) row() ([]string, error) {
	for {
		var text []byte
		for {
			line, err := p.lines.next()
			if errors.Is(err, io.EOF) && len(text) > 0 {
				return nil, errors.New(`a value starts with " and never ends`)
			}
			if err != nil {
				return nil, err
			}
			if text = append(text, line...); bytes.Count(text, []byte{'"'})%2 == 0 {
				break
			}
			if len(text) > lineMax {
				return nil, errors.New(`a value starts with " and does not end`)
			}
		}
		if strings.TrimSpace(string(text)) == "" {
			continue
		}
		if !utf8.Valid(text) {
			return nil, errNotUTF8
		}
		if p.comma == 0 {
			told, err := p.findComma(string(text))
			if err != nil {
				return nil, err
			}
			if told {
				continue
			}
		}
		r := csv.NewReader(bytes.NewReader(text))
		r.Comma, r.FieldsPerRecord, r.TrimLeadingSpace = p.comma, -1, p.spaced
		fields, err := r.Read()
		var syntax *csv.ParseError
		if errors.As(err, &syntax) {
			err = syntax.Err
		}
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(fields, func(f string) bool { return strings.TrimSpace(f) != "" }) {
			return fields, nil
		}
	}
}

// findComma finds out what separates the columns from the first row. told: the row only
// says it, as Excel writes it: sep=;
func (p *csvParser) findComma(row string) (told bool, err error) {
	if sep, ok := strings.CutPrefix(strings.TrimRight(row, "\r\n"), "sep="); ok && len(sep) == 1 {
		p.comma = rune(sep[0])
		return true, nil
	}
	plain, quoted := strings.Builder{}, false
	for _, r := range row {
		if r == '"' {
			quoted = !quoted
		} else if !quoted {
			plain.WriteRune(r)
		}
	}
	var found []rune
	for _, c := range command.CsvCommas {
		if strings.ContainsRune(plain.String(), c) {
			found = append(found, c)
		}
	}
	switch len(found) {
	case 0:
		p.comma = ',' // one column
	case 1:
		p.comma = found[0]
	default:
		return false, fmt.Errorf("the first row contains %q, and each could separate the columns: choose one with --csv-separator", string(found))
	}
	return false, nil
}

// ReadRecord implements recordParser.
func (p *csvParser) ReadRecord() (*kgo.Record, error) {
	if p.header == nil {
		if err := p.readHeader(); err != nil {
			return nil, err
		}
	}
	row, err := p.row()
	if err != nil {
		return nil, err
	}
	for len(row) > len(p.header) && strings.TrimSpace(row[len(row)-1]) == "" {
		row = row[:len(row)-1]
	}
	if len(row) != len(p.header) {
		return nil, fmt.Errorf("this row has %d columns, but the first row names %d (%s)", len(row), len(p.header), command.Clean(strings.Join(p.header, ", ")))
	}
	r := &kgo.Record{}
	if p.at >= 0 {
		r.Key = []byte(row[p.at])
	}
	value := []byte{'{'}
	for i, name := range p.header {
		if i > 0 {
			value = append(value, ',')
		}
		value = append(append(append(value, quoted(name)...), ':'), quoted(row[i])...)
	}
	r.Value = append(value, '}')
	return r, nil
}

func (p *csvParser) readHeader() error {
	header, err := p.row()
	if err != nil {
		return err
	}
	for len(header) > 0 && strings.TrimSpace(header[len(header)-1]) == "" {
		header = header[:len(header)-1]
	}
	p.spaced = len(header) > 1 && !slices.ContainsFunc(header[1:], func(name string) bool { return !strings.HasPrefix(name, " ") })
	for i := range header {
		header[i] = strings.TrimSpace(header[i])
		switch {
		case strings.Contains(header[i], "\r"):
			return errors.New("its lines end with CR only; save it with LF or CR LF")
		case header[i] == "":
			return fmt.Errorf("column %d has no name in the first row, which must name all columns", i+1)
		case slices.Contains(header[:i], header[i]):
			return fmt.Errorf("two columns are called %q", header[i])
		}
	}
	if p.at = slices.Index(header, p.key); p.at < 0 {
		p.at = slices.IndexFunc(header, func(name string) bool { return strings.EqualFold(name, p.key) })
	}
	if p.at < 0 && p.key != "" {
		return fmt.Errorf("--key-column %s: there is no such column in the first row, which names %s", command.Clean(p.key), command.Clean(strings.Join(header, ", ")))
	}
	p.header = header
	return nil
}

// quoted is text in JSON.
func quoted(text string) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(text) // text can always be encoded, and a buffer written
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
