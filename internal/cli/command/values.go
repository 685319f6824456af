package command

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

type PrintedHeader struct {
	Key         string  `json:"key"`
	KeyBase64   string  `json:"key_base64,omitempty"` // too, where the key is no text: JSON would change it
	Value       *string `json:"value"`
	ValueBase64 string  `json:"value_base64,omitempty"`
}

// PrintableHeader is a header of a record as JSON can hold it.
func PrintableHeader(key string, value []byte) PrintedHeader {
	h := PrintedHeader{Key: key}
	_, h.KeyBase64 = Printable([]byte(key))
	h.Value, h.ValueBase64 = Printable(value)
	return h
}

// Printable is the text of bytes, or nil and their base64 where they are no text.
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

// ParseAmount reads a number, which may have a unit.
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
