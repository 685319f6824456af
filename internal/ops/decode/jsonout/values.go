package jsonout

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

var errNotUTF8 = errors.New("a string is not UTF-8")

// Bool writes true or false.
func (w *Writer) Bool(b bool) { w.text = strconv.AppendBool(w.text, b) }

// Int writes an integer with all its digits.
func (w *Writer) Int(n int64) { w.text = strconv.AppendInt(w.text, n, 10) }

// Float writes the shortest number that parses back to f at the given precision, 32 or 64 bits. NaN and the
// infinities are written as strings, because JSON has no numbers for them.
func (w *Writer) Float(f float64, bits int) {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		w.Raw(`"NaN"`)
	case math.IsInf(f, 1):
		w.Raw(`"Infinity"`)
	case math.IsInf(f, -1):
		w.Raw(`"-Infinity"`)
	case size != 0 && (size < 1e-6 || size >= 1e21):
		w.text = strconv.AppendFloat(w.text, f, 'e', -1, bits)
	default:
		w.text = strconv.AppendFloat(w.text, f, 'f', -1, bits)
	}
}

// String writes s as a JSON string. Invalid UTF-8 fails the writer, because a replacement character would hide the
// record's real content.
func (w *Writer) String(s []byte) {
	if !utf8.Valid(s) {
		w.Fail(errNotUTF8)
	}
	if !w.Fits(len(s)) {
		return
	}
	w.text = append(w.text, '"')
	from := 0
	for i, c := range s {
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		w.text = append(w.text, s[from:i]...)
		w.text = appendEscaped(w.text, c)
		from = i + 1
		if !w.Fits(len(s) - from) {
			return
		}
	}
	w.text = append(w.text, s[from:]...)
	w.text = append(w.text, '"')
}

func appendEscaped(text []byte, c byte) []byte {
	const digits = "0123456789abcdef"
	if i := strings.IndexByte("\"\\\n\r\t", c); i >= 0 {
		return append(text, '\\', `"\nrt`[i])
	}
	return append(text, '\\', 'u', '0', '0', digits[c>>4], digits[c&0xf])
}

// Quote returns s as a JSON string literal. It is used for the names in a schema.
func Quote(s string) string {
	w := Writer{limits: Highest}
	w.String([]byte(strings.ToValidUTF8(s, string(utf8.RuneError))))
	return string(w.text)
}

// Base64 writes b as a base64-encoded JSON string.
func (w *Writer) Base64(b []byte) {
	if !w.Fits(base64.StdEncoding.EncodedLen(len(b))) {
		return
	}
	w.text = append(w.text, '"')
	w.text = base64.StdEncoding.AppendEncode(w.text, b)
	w.text = append(w.text, '"')
}

// Time writes t as a JSON string in the given layout.
func (w *Writer) Time(t time.Time, layout string) {
	w.text = append(w.text, '"')
	w.text = t.AppendFormat(w.text, layout)
	w.text = append(w.text, '"')
}

const (
	// decimalBytesMax limits a decimal's size, because converting it to digits takes more than linear time.
	decimalBytesMax = 1024
	zerosMax        = 1000 // A decimal with a scale above zerosMax is written with an exponent.
)

// Decimal writes unscaled / 10^scale, where `unscaled` is big-endian two's complement. The value is written as a
// string, because most JSON parsers would round a number.
func (w *Writer) Decimal(unscaled []byte, scale int) {
	if len(unscaled) > decimalBytesMax {
		w.Fail(fmt.Errorf("%w of %d bytes for a decimal", ErrLimit, decimalBytesMax))
		return
	}
	var room [24]byte
	digits := appendSigned(room[:0], unscaled)
	w.text = append(w.text, '"')
	if digits[0] == '-' {
		w.text = append(w.text, '-')
		digits = digits[1:]
	}
	switch whole := len(digits) - scale; {
	case scale == 0:
		w.text = append(w.text, digits...)
	case scale < 0 || scale > zerosMax:
		w.text = fmt.Appendf(w.text, "%sE%+d", string(digits), -int64(scale))
	case whole > 0:
		w.text = append(w.text, digits[:whole]...)
		w.text = append(w.text, '.')
		w.text = append(w.text, digits[whole:]...)
	default:
		w.text = append(w.text, "0."+strings.Repeat("0", -whole)...)
		w.text = append(w.text, digits...)
	}
	w.text = append(w.text, '"')
}

func appendSigned(text, b []byte) []byte {
	negative := len(b) > 0 && b[0] >= 0x80
	if len(b) <= 8 {
		var n int64
		if negative {
			n = -1
		}
		for _, c := range b {
			n = n<<8 | int64(c)
		}
		return strconv.AppendInt(text, n, 10)
	}
	n := new(big.Int).SetBytes(b)
	if negative {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return append(text, n.String()...)
}

// JSON writes a JSON document with its white space removed and its numbers unchanged.
func (w *Writer) JSON(document []byte) {
	if !utf8.Valid(document) {
		w.Fail(errNotUTF8)
	}
	if !w.Fits(len(document)) || !w.count(document) {
		return
	}
	text := bytes.NewBuffer(w.text)
	if err := json.Compact(text, document); err != nil {
		w.Fail(err)
		return
	}
	w.text = text.Bytes()
}

// count checks a JSON document against the depth and item limits, and reports whether it is within them.
func (w *Writer) count(document []byte) bool {
	quoted := false
	for i := 0; i < len(document) && w.err == nil; i++ {
		switch c := document[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case quoted:
		case c == '{' || c == '[':
			w.Item()
			w.Descend()
		case c == '}' || c == ']':
			w.Ascend()
		case c == ',':
			w.Item()
		}
	}
	return w.err == nil
}
