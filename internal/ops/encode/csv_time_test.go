package encode_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/ops/encode"
)

func TestRow_Times(t *testing.T) {
	const proto = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message R { google.protobuf.Timestamp at = 1; }`
	const avro = `{"type":"record","name":"R","fields":[{"name":"at","type":["null",{"type":"long","logicalType":%q}]}]}`
	for _, c := range []struct{ logicalType, cell, want string }{
		{"timestamp-millis", "46386", "column at has a number that is stored as a time in 1970"},
		{"timestamp-micros", "1798639500000", "in 1970"},
		{"timestamp-millis", "20261230140500", "after the year 2500"},
		{"time-micros", "1405", "midnight"},
		{"timestamp-millis", "46386.58", "expected a date and time"},
		{"timestamp-millis", "2026-12-30 14:05:00", "no time zone"},
		{"timestamp-millis", "2026-12-30 14:05:00+01:00", ""},
		{"timestamp-millis", "1798639500000", ""},
		{"timestamp-millis", "0", ""},
		{"local-timestamp-millis", "2026-12-30 14:05:00", ""},
		{"", "46386", "expected a date and time"},
		{"", "2026-12-30 14:05:00", "no time zone"},
		{"", "2026-12-30 14:05:00Z", ""},
	} {
		registry := registryOf(sr.TypeProtobuf, proto)
		if c.logicalType != "" {
			registry = registryOf(sr.TypeAvro, fmt.Sprintf(avro, c.logicalType))
		}
		p := newPipe(t, registry, "t", 0)
		row, err := p.Row(fmt.Appendf(nil, `{"at":%q}`, c.cell), ',')
		if err == nil {
			_, err = p.Encode(t.Context(), encode.Input{Stored: encode.Stored{Data: row}})
		}
		if got := fmt.Sprint(p.notes, err); !strings.Contains(got, c.want) || c.want == "" && got != "<nil>" {
			t.Errorf("%v: got %s", c, got)
		}
	}
}
