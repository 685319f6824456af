package command

import (
	"iter"
	"regexp"
	"strings"

	"holdfast/internal/ops/failure"
)

// verbsOf yields the index and the letter of each verb in a record format. It skips the braces that follow a verb, in
// which the letters have other meanings.
func verbsOf(format string) iter.Seq2[int, byte] {
	return func(yield func(int, byte) bool) {
		depth := 0
		for i := 0; i+1 < len(format); i++ {
			switch c := format[i]; {
			case c == '%':
				if i++; depth > 0 || strings.IndexByte("%{}", format[i]) >= 0 {
					continue
				}
				if !yield(i, format[i]) {
					return
				}
				if strings.HasPrefix(format[i+1:], "{") {
					i, depth = i+1, 1
				}
			case c == '{' && depth > 0:
				depth++
			case c == '}' && depth > 0:
				depth--
			}
		}
	}
}

// HasVerb reports whether a record format has a verb with one of the letters.
func HasVerb(format, letters string) bool {
	for _, verb := range verbsOf(format) {
		if strings.IndexByte(letters, verb) >= 0 {
			return true
		}
	}
	return false
}

// OfKcat translates an output format of kcat to the verbs of rpk. A format counts as kcat's if it has %s or %S, which
// rpk lacks. Any other format is returned unchanged.
func OfKcat(format string) string {
	if !HasVerb(format, "sS") {
		return format
	}
	text := []byte(format)
	for i, verb := range verbsOf(format) {
		switch {
		case verb == 's':
			text[i] = 'v'
		case verb == 'S':
			text[i] = 'V'
		case verb == 'T' && !strings.HasPrefix(format[i+1:], "{"): // kcat has no modifiers.
			text[i] = 'd'
		}
	}
	return string(text)
}

// BadFormat returns the error for an invalid -f, with the equivalent of a verb of kcat if there is one.
func BadFormat(format string, err error) error {
	return failure.Usagef("-f %s: %v%s", format, err, kcatHint(format))
}

func kcatHint(format string) string {
	switch {
	case HasVerb(format, "R"):
		return "; kcat's %R is %V{big32} here"
	case HasVerb(format, "h") && !strings.Contains(format, "%h{"):
		return "; kcat's %h is %h{%k=%v,} here"
	case HasVerb(format, "sS"):
		return "; the value is %v here, and its size %V"
	}
	return ""
}

// WordFormat is what people write who take -f for the name of a kind of output: a word
// that names no field, and would be printed for every record.
var WordFormat = regexp.MustCompile(`^[A-Za-z]{2,}$`)

// WordAsFormat returns the error for a format that matches WordFormat. `known` says which words are valid.
func WordAsFormat(format, known string) error {
	return failure.Usagef("-f %s contains no field of a record, such as %%v for the value; %s", format, known)
}
