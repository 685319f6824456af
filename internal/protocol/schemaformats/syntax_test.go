package schemaformats_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

func TestRead_ASyntaxErrorNamesItsLineAndColumn(t *testing.T) {
	for _, c := range []struct {
		format     schema.Type
		text, want string
	}{
		{schema.Avro, "/* a\nb */ {\r\n\"doc\": \"é\" \"type\": \"int\"}", "line 3, column 12"},
		{schema.Avro, "{\n\"type\": \"int\"\n", "line 2, column 13: unexpected end"},
		{schema.Avro, "{\n\"type\": \"int\"}}", "line 2, column 14, and more text follows"},
		{schema.JSON, "{\n\"type\": \"object\",\n}", "line 3, column 1"},
		{schema.JSON, " ", "line 1, column 1"},
		{schema.Protobuf, "syntax = \"proto3\";\nmessage M { int32 n 1; }", ":2:21"},
	} {
		if _, err := schemaformats.Read(schema.Schema{Type: c.format, Text: c.text}, nil); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%q: got %v, want %q", c.text, err, c.want)
		}
	}
}
