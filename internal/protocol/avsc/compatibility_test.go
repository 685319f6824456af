package avsc_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	library "github.com/twmb/avro"
	"pgregory.net/rapid"

	"holdfast/internal/protocol/avsc/avsctest"
	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/sizetest"
)

func init() { sizetest.FixRapidSeed() }

// verdict checks whether `reader` can read `writer`, and returns the kind and path of each incompatibility.
func verdict(t interface{ Fatal(...any) }, reader, writer schema.Parsed) string {
	var c schema.Comparison
	reader.Reads(writer, &c)
	if err := c.Err(); err != nil {
		t.Fatal(err)
	}
	return many(len(c.Findings), func(i int) string { return c.Findings[i].Kind + " " + c.Findings[i].Path })
}

func TestReads_FollowsTheRulesOfResolution(t *testing.T) {
	const noDefault = "READER_FIELD_MISSING_DEFAULT_VALUE R.a"
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":`
	a, b := field("a", `"int"`), field("b", `"int"`)
	for _, c := range []struct{ reader, writer, want string }{
		{`"double"`, `["int","long","float"]`, ""},
		{`"int"`, `"long"`, "TYPE_MISMATCH /"},
		{`"bytes"`, `"string"`, ""},
		{decimal + "2}", decimal + "3}", ""},
		{`["null","long"]`, `"int"`, ""},
		{holder(`"int"`), holder(`["null","int"]`), "TYPE_MISMATCH R.a"},
		{holder(`["null","R"]`), holder(`["null","R","int"]`), "MISSING_UNION_BRANCH R.a"},
		{`{"type":"map","values":"int"}`, `{"type":"map","values":"long"}`, "TYPE_MISMATCH /"},
		{record("R", a), record("R", b, a), ""},
		{holder(`["null","int"],"default":null`), record("R"), ""},
		{holder(`["null","int"]`), record("R"), noDefault},
		{holder(`"int","default":null`), record("R"), noDefault},
		{holder(enum(`["A"]`) + `,"default":"B"`), record("R"), noDefault},
		{holder(`"int","aliases":["b"]`), record("R", b), ""},
		{holder(`"int","aliases":["b"]`), record("R", a, b), "AMBIGUOUS_FIELD_ALIAS R.a"},
		{fixed(`"a.F"`), fixed(`"b.F"`), ""},
		{fixed(`"a.F","aliases":["b.G"]`), fixed(`"b.G"`), ""},
		{fixed(`"a.F","aliases":["G"]`), fixed(`"b.G"`), "NAME_MISMATCH /"},
		{fixed(`"F"`), `{"type":"fixed","name":"F","size":2}`, "FIXED_SIZE_MISMATCH F"},
		{enum(`["A"],"default":"A"`), enum(`["A","B"]`), ""},
		{enum(`["A"],"default":"C"`), enum(`["A","B"]`), "MISSING_ENUM_SYMBOLS E"},
		{"[" + record("x.R") + "," + record("R", a) + "]", record("R"), noDefault},
		{"[" + record("x.R", a) + "," + record("R") + "]", record("R"), ""},
	} {
		if got := verdict(t, parse(t, schema.Source{Text: c.reader, IsLax: true}), parse(t, source(c.writer))); got != c.want {
			t.Errorf("%s reads %s: %q, want %q", c.reader, c.writer, got, c.want)
		}
	}
}

func TestReads_NamesTheCure(t *testing.T) {
	var c schema.Comparison
	parse(t, source(holder(`"int"`))).Reads(parse(t, source(record("R"))), &c)
	if len(c.Findings) != 1 || !strings.HasSuffix(c.Findings[0].Text, `"a", which the writer lacks: give it a default`) {
		t.Error(c.Findings)
	}
}

func TestReads_GivesUpWithoutAFinding(t *testing.T) {
	wide := parse(t, source("["+many(2500, func(i int) string { return record(fmt.Sprint("R", i)) })+"]"))
	var c schema.Comparison
	wide.Reads(wide, &c)
	if !errors.Is(c.Err(), schema.ErrTooComplex) || len(c.Findings) > 0 {
		t.Error(c.Err(), c.Findings)
	}
}

func TestReads_ACompatibleReaderReadsTheWritersRecords(t *testing.T) {
	compatible := 0
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			reader, writer := avsctest.Pair(func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "choice") })
			r, w := parse(t, source(reader.Text)), parse(t, source(writer.Text))
			if verdict(t, r, w) != "" {
				continue
			}
			compatible++
			if err := readWithLibrary(reader.Text, w.Text(), writer.Records); err != nil {
				t.Fatalf("%v\nreader %s\nwriter %s", err, reader.Text, writer.Text)
			}
		}
	})
	t.Logf("%d compatible pairs", compatible)
	if compatible == 0 {
		t.Error("no pair was compatible")
	}
}

func readWithLibrary(reader, writer string, records [][]byte) error {
	r, readerErr := library.Parse(reader)
	w, writerErr := library.Parse(writer)
	if err := errors.Join(readerErr, writerErr); err != nil {
		return err
	}
	resolved, err := library.Resolve(w, r)
	if err != nil {
		return err
	}
	for _, data := range records {
		var value any
		rest, err := resolved.Decode(data, &value)
		if err != nil {
			return err
		}
		if len(rest) > 0 {
			return fmt.Errorf("%d bytes are left of %x", len(rest), data)
		}
	}
	return nil
}
