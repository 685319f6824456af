package encode

import (
	"strconv"
	"strings"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/jsonout"
)

// Row converts a row of a CSV file, given as a JSON object of strings, to the types of the default schema.
// `separator` is the character between the file's columns.
func (p *Part) Row(row []byte, separator rune) ([]byte, error) {
	if p.Default == nil {
		return row, nil
	}
	v, err := jsonin.Parse(row)
	if err != nil {
		return nil, p.misfit(p.Default, err)
	}
	var fields []string
	for _, cell := range v.Members {
		text, err := cell.Cell(p.column(cell.Name))
		if err != nil {
			return nil, p.misfit(p.Default, err)
		}
		if separator == ';' && jsonin.MayGroupThousands(text) { // Such files come from countries with a decimal comma.
			p.Notify("warning: the point in column %s is read as a decimal point, not as a thousands separator", cell.Name)
		}
		p.warnOfUnlikelyTime(cell.Name, cell.Name, text)
		if text != "" {
			fields = append(fields, jsonout.Quote(cell.Name)+":"+text)
		}
	}
	return []byte("{" + strings.Join(fields, ",") + "}"), nil
}

// KeyCell converts the cell of a CSV file's key column to JSON for the default schema. If the schema is a record, the
// cell becomes the field that is named like the column. A cell may also hold the key as JSON.
func (p *Part) KeyCell(column string, cell []byte) ([]byte, error) {
	if p.Default == nil || len(cell) == 0 {
		return cell, nil
	}
	quoted := jsonout.Quote(string(cell))
	if cell[0] != '{' && p.column(column) != 0 {
		return p.Row([]byte("{"+jsonout.Quote(column)+":"+quoted+"}"), 0)
	}
	// Other cells go through Cell even if they are JSON, because it refuses numbers that a spreadsheet has rounded.
	if c := p.column(""); c == 0 || c&jsonin.TakesText != 0 || cell[0] == '"' {
		if _, err := p.Default.Encode(cell, p.Message); err == nil {
			p.Notify("cells of column %s that fit the key's schema as JSON are read as JSON, not as text", column)
			return cell, nil
		}
	}
	text, err := (&jsonin.Value{Kind: jsonin.String, Text: string(cell), JSON: []byte(quoted)}).Cell(p.column(""))
	p.warnOfUnlikelyTime(column, "", text)
	return []byte(text), p.misfit(p.Default, err)
}

// warnOfUnlikelyTime checks the JSON of a cell. Only Avro takes a number as a time.
func (p *Part) warnOfUnlikelyTime(column, field, text string) {
	if p.Default.avro == nil || p.column(field)&(jsonin.TakesSymbol|jsonin.TakesText) != jsonin.TakesSymbol {
		return
	}
	number, err := strconv.ParseInt(strings.Trim(text, `"`), 10, 64)
	if err != nil {
		return
	}
	if when := p.Default.avro.UnlikelyTime(field, number); when != "" {
		p.Notify("warning: column %s has a number that is stored as a time %s; if it comes from a spreadsheet or has "+
			"another unit than the field, write it as text, such as 2026-12-30T14:05:00Z or 14:05:00", column, when)
	}
}

var jsonColumns = map[string]jsonin.Column{"string": jsonin.TakesText, "integer": jsonin.TakesInteger, "number": jsonin.TakesNumber,
	"boolean": jsonin.TakesBool, "null": jsonin.TakesNull, "object": jsonin.TakesJSON, "array": jsonin.TakesJSON}

// column returns what a top-level field of the default schema takes. An empty name stands for the whole value.
func (p *Part) column(name string) jsonin.Column {
	c, isKnown := p.columns[name]
	switch e := p.Default; {
	case isKnown:
		return c
	case e.avro != nil:
		c = e.avro.Column(name)
	case e.protobuf != nil:
		c = e.protobuf.Column(p.Message, name)
	default:
		for _, t := range e.validator.Types(name) {
			c |= jsonColumns[t]
		}
	}
	p.columns[name] = c
	return c
}
