package command

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

type PrintedHeader struct {
	Key string `json:"key"`
	// KeyBase64 is set in addition to Key if the key is not valid UTF-8, which JSON would alter.
	KeyBase64   string  `json:"key_base64,omitempty"`
	Value       *string `json:"value"`
	ValueBase64 string  `json:"value_base64,omitempty"`
}

// PrintableHeader converts a record header to a form that JSON can represent without loss.
func PrintableHeader(key string, value []byte) PrintedHeader {
	h := PrintedHeader{Key: key}
	_, h.KeyBase64 = Printable([]byte(key))
	h.Value, h.ValueBase64 = Printable(value)
	return h
}

// Printable returns the bytes as text if they are valid UTF-8, and otherwise nil and their base64 encoding. For nil
// bytes it returns nil and "".
func Printable(b []byte) (text *string, encoded string) {
	if b == nil {
		return nil, ""
	}
	if !utf8.Valid(b) {
		return nil, base64.StdEncoding.EncodeToString(b)
	}
	s := string(b)
	return &s, ""
}

func Offset(o int64) string {
	if o < 0 {
		return "?"
	}
	return fmt.Sprint(o)
}

// ParseAmount parses a number with an optional unit: KiB, MiB or GiB.
func ParseAmount(text string) (float64, bool) {
	unit := 1.0
	for i, name := range []string{"KiB", "MiB", "GiB"} {
		if rest, ok := strings.CutSuffix(text, name); ok {
			text, unit = strings.TrimSpace(rest), float64(int64(1)<<(10*(i+1)))
		}
	}
	v, err := strconv.ParseFloat(text, 64)
	return v * unit, err == nil
}
