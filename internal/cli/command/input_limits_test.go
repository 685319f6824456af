package command

import (
	"strings"
	"testing"
)

func TestReadText_RefusesWhatItWouldCut(t *testing.T) {
	for text, fits := range map[string]bool{"12345": true, "123456": false} {
		got, err := Streams{In: strings.NewReader(text)}.ReadText("-", 5)
		if fits != (err == nil) || fits && string(got) != text {
			t.Errorf("%q with a limit of 5 gives %q, error %v", text, got, err)
		}
	}
}

func TestParseDocuments_RefusesTooManyValuesBeforeParsing(t *testing.T) {
	for _, item := range []string{"- a\n", "-\n", "a: b\n", "a,", "? a\n", "---\n"} {
		_, err := ParseDocuments("topics.yaml", []byte(strings.Repeat(item, valuesMax+1)))
		if err == nil || !strings.Contains(err.Error(), "split the file") {
			t.Errorf("a million times %q: error %v, want advice to split the file", item, err)
		}
	}
}
