package records

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// csvParser makes a JSON object of each row, with the names of the first one. Every value
// stays the text that it is: what 1,5 or 01/02/2026 means, the file does not say. With --encode,
// encode.Part.Row then converts the values to the types of the schema.
type csvParser struct {
	in     csvLines
	rows   *csv.Reader // nil before the first row
	say    func(format string, args ...any)
	key    string // the column of the key; empty: none
	comma  rune   // 0: the first row tells
	header []string
	at     int // the key's column, -1: none
	// unsure: the first row has no separator, and may be a title. That is said once.
	unsure bool
	// deletes is true with --tombstone. The key must then be the only column, and the records have no value.
	deletes bool
}

// begin finds the separator.
func (p *csvParser) begin() error {
	first, err := p.in.peek()
	if err != nil {
		return err
	}
	if sep, ok := strings.CutPrefix(strings.TrimRight(first, "\r\n"), "sep="); ok && len(sep) == 1 { // as Excel writes it
		p.comma = cmp.Or(p.comma, rune(sep[0]))
		p.in.rest, p.in.row = nil, 0
	}
	if p.comma == 0 {
		if err := p.findComma(first); err != nil {
			return err
		}
	}
	p.rows = csv.NewReader(&p.in)
	p.rows.Comma, p.rows.FieldsPerRecord = p.comma, -1
	return nil
}

// row reads the next row that has anything in it.
func (p *csvParser) row() ([]string, error) {
	for {
		fields, err := p.rows.Read()
		p.in.row = 0
		syntax, malformed := errors.AsType[*csv.ParseError](err)
		switch {
		case malformed && p.in.ended:
			return nil, errOpenQuote
		case malformed:
			return nil, fmt.Errorf(`%w: put the value between quotes, and write "" for a quote inside it`, syntax.Err)
		case err != nil:
			return nil, err
		case slices.ContainsFunc(fields, func(f string) bool { return strings.TrimSpace(f) != "" }):
			return fields, nil
		}
		p.in.noteEmpty()
	}
}

// findComma finds out what separates the columns from the first row.
func (p *csvParser) findComma(row string) error {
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
		p.comma, p.unsure = ',', true // one column
	case 1:
		p.comma = found[0]
	default:
		return fmt.Errorf("the first row contains %q, and each could separate the columns: choose one with --csv-separator", string(found))
	}
	return nil
}

// ReadRecord implements recordParser.
func (p *csvParser) ReadRecord() (*kgo.Record, error) {
	r, err := p.record()
	if err != nil && p.in.empty > 0 {
		p.say("%s gave no record, the first in line %d", units.Plural(p.in.empty, "empty row"), p.in.firstEmpty)
	}
	return r, err
}

func (p *csvParser) record() (*kgo.Record, error) {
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
		return nil, fmt.Errorf("this row has %s, but the first row names %d (%s)",
			units.Plural(len(row), "column"), len(p.header), display.Clean(strings.Join(p.header, ", ")))
	}
	if p.unsure && strings.ContainsAny(row[0], strings.TrimPrefix(command.CsvCommas, ",")) {
		p.unsure = false
		p.say("warning: line %d seems to have several columns, but is read as one column, like the first row: "+
			"if that is a title, remove it", p.in.count)
	}
	if len(row) > 1 && strings.TrimPrefix(row[0], "\ufeff") == p.header[0] && slices.Equal(row[1:], p.header[1:]) {
		p.say("warning: line %d repeats the first row, and is stored as a record: load joined files one by one", p.in.count)
	}
	r := &kgo.Record{}
	if p.at >= 0 {
		r.Key = []byte(row[p.at])
	}
	if p.deletes {
		return r, nil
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
	if err := p.begin(); err != nil {
		return err
	}
	header, err := p.row()
	if err != nil {
		return err
	}
	for len(header) > 0 && strings.TrimSpace(header[len(header)-1]) == "" {
		header = header[:len(header)-1]
	}
	p.rows.TrimLeadingSpace = len(header) > 1 && p.comma != '\t' && // a blank follows each comma
		!slices.ContainsFunc(header[1:], func(name string) bool { return !strings.HasPrefix(name, " ") })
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
		return fmt.Errorf("--key-column %s: there is no such column in the first row, which names %s", display.Clean(p.key), display.Clean(strings.Join(header, ", ")))
	}
	if p.deletes && len(header) > 1 {
		return fmt.Errorf("--tombstone needs the key as the only column, but the first row names %s: remove the other columns to delete "+
			"the keys, or the flag to write the rows", display.Clean(strings.Join(header, ", ")))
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
