package avsc

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// jsonWriter writes compact JSON. It does not use encoding/json, because that package's string escapes have changed
// between Go releases, and the output must be stable.
type jsonWriter struct {
	isCanonical bool // isCanonical makes the writer sort object keys and normalize numbers.
	out         []byte
	isTooDeep   bool
}

func (w *jsonWriter) value(value any, depth int) {
	w.isTooDeep = w.isTooDeep || depth > jsonDepthMax
	switch value := value.(type) {
	case nil:
		w.out = append(w.out, "null"...)
	case bool:
		w.out = strconv.AppendBool(w.out, value)
	case string:
		w.quote(value)
	case json.Number:
		if w.isCanonical {
			value = json.Number(canonicalNumber(string(value)))
		}
		w.out = append(w.out, value...)
	case []any:
		w.out = append(w.out, '[')
		for i, item := range value {
			w.separate(i)
			w.value(item, depth+1)
		}
		w.out = append(w.out, ']')
	case object:
		if w.isCanonical {
			value = slices.SortedFunc(slices.Values(value), func(a, b member) int { return cmp.Compare(a.key, b.key) })
		}
		w.out = append(w.out, '{')
		for i, m := range value {
			w.separate(i)
			w.quote(m.key)
			w.out = append(w.out, ':')
			w.value(m.value, depth+1)
		}
		w.out = append(w.out, '}')
	}
}

func (w *jsonWriter) separate(position int) {
	if position > 0 {
		w.out = append(w.out, ',')
	}
}

func (w *jsonWriter) quote(text string) {
	w.out = append(w.out, '"')
	for _, b := range []byte(text) {
		switch escape := strings.IndexByte("\"\\\b\f\n\r\t", b); {
		case escape >= 0:
			w.out = append(w.out, '\\', `"\bfnrt`[escape])
		case b < ' ':
			w.out = fmt.Appendf(w.out, `\u%04X`, b)
		default:
			w.out = append(w.out, b)
		}
	}
	w.out = append(w.out, '"')
}

// canonicalNumber normalizes a JSON number without rounding: 1.50, 1.5 and 0.15E1 all become 15e-1. Clients
// reformat numbers; for example, JavaScript prints 1.0 as 1, and Java prints 1e3 as 1000.0.
func canonicalNumber(number string) string {
	unsigned := strings.TrimPrefix(number, "-")
	sign := number[:len(number)-len(unsigned)]
	mantissa, power, _ := strings.Cut(strings.ToLower(unsigned), "e")
	exponent, err := strconv.ParseInt(cmp.Or(power, "0"), 10, 32)
	if err != nil {
		return number // No client can represent an exponent this large, so no client will reformat the number.
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	padded := strings.TrimLeft(whole+fraction, "0")
	digits := strings.TrimRight(padded, "0")
	exponent += int64(len(padded) - len(digits) - len(fraction))
	switch {
	case digits == "":
		return "0"
	case exponent == 0:
		return sign + digits
	}
	return sign + digits + "e" + strconv.FormatInt(exponent, 10)
}
