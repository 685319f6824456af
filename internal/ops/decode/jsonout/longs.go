package jsonout

import (
	"math"
	"regexp"
	"strconv"
	"strings"
)

// Long writes a 64-bit integer, as a string if w.LongsAsStrings is set.
func (w *Writer) Long(n int64) {
	if !w.LongsAsStrings {
		w.Int(n)
		return
	}
	w.text = append(strconv.AppendInt(append(w.text, '"'), n, 10), '"')
}

var stringOrNumber = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*`)

// QuoteLongNumbers turns each number written so far into a string, if ExceedsDouble is true for it.
func (w *Writer) QuoteLongNumbers() {
	w.text = stringOrNumber.ReplaceAllFunc(w.text, func(token []byte) []byte {
		if !ExceedsDouble(string(token)) {
			return token
		}
		return []byte(`"` + string(token) + `"`)
	})
}

var numberPattern = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$`)

// IsNumber reports whether a text is a JSON number.
func IsNumber(text string) bool { return numberPattern.MatchString(text) }

// ExceedsDouble reports whether a text is a JSON number that a tool may change if it holds numbers as doubles.
func ExceedsDouble(text string) bool {
	if !IsNumber(text) {
		return false
	}
	f, _ := strconv.ParseFloat(text, 64) // A number that is out of range becomes infinite.
	if !strings.ContainsAny(text, ".eE") {
		return math.Abs(f) >= 1<<53
	}
	return significantDigits(text) != significantDigits(strconv.FormatFloat(f, 'e', -1, 64))
}

func significantDigits(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
}
