package produce

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ParseHeader parses a record header written as NAME:VALUE or NAME=VALUE. The first colon or equals sign ends the name.
func ParseHeader(text string) (h kgo.RecordHeader, ok bool) {
	at := strings.IndexAny(text, ":=")
	if at <= 0 {
		return h, false
	}
	return kgo.RecordHeader{Key: text[:at], Value: []byte(text[at+1:])}, true
}
