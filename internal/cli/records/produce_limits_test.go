package records

import (
	"strings"
	"testing"
)

func TestSource_ARecordWithoutEndIsNotSentAndNamesItsFirstLine(t *testing.T) {
	long, rows := strings.Repeat("x", 1<<20), strings.Repeat("2,row\n", 200_000)
	for _, c := range []struct {
		name    string
		o       inputOptions
		in      string
		records int
		want    string
	}{
		{"lines", inputOptions{Format: `%v\n`}, "a\n" + long + "\nb\n", 1, "input line 2: the record does not end within"},
		{"separators", inputOptions{Format: `%v;`}, "a;" + long + ";b;", 1, "input record 2: the record does not end within"},
		{"jsonl", inputOptions{Format: "jsonl"}, `{"value":"a"}` + "\n\n" + long, 1, "input line 3: the record does not end within"},
		{"a long row", inputOptions{CSV: true}, "id,name\n1,tea\n2," + long, 1, "input line 3: the record does not end within"},
		{"an open quote", inputOptions{CSV: true}, "id,name\n1,\"tea\n" + rows, 0,
			`input line 2: a value starts with " and does not end within`},
		{"an open quote in a short file", inputOptions{CSV: true}, "id,name\n1,\"tea\n2,row\n3,row\n", 0,
			`input line 2: a value starts with "`},
		{"an open quote before another", inputOptions{CSV: true}, "id,name\n1,\"tea\n2,row\n3,\"row\"\n", 0, "input line 2: "},
		{"many short records", inputOptions{CSV: true}, "id,name\n" + rows, 200_000, "EOF"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := newSource(strings.NewReader(c.in), c.o, nil, t.Logf)
			if err != nil {
				t.Fatal(err)
			}
			s.recordMax = 100_000
			records := -1
			for ; err == nil; records++ {
				_, err = s.next()
			}
			if records != c.records || !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("%d records, then %q; want %d, then %q", records, err, c.records, c.want)
			}
		})
	}
}
