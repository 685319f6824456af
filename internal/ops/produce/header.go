package produce

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ParseHeader parses a record header written as NAME:VALUE or NAME=VALUE.
func ParseHeader(text string) (h kgo.RecordHeader, ok bool) {
	name, value, ok := strings.Cut(text, ":")
	if !ok {
		name, value, ok = strings.Cut(text, "=")
	}
	return kgo.RecordHeader{Key: name, Value: []byte(value)}, ok && name != ""
}
