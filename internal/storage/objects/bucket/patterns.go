package bucket

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

// These are the wildcards of a keyPattern. They are control characters, which XML cannot contain.
const (
	hexDigit = "\x01"
	number   = "\x02" // one or more decimal digits
)

// objectBytesMax is the size limit of a chunk, which is the largest kind of object.
const objectBytesMax = 1 << 30

// keyPattern describes the keys of one kind of object.
type keyPattern string

// archiveKeys describes every key that an archive has or can get; see docs/internals/format/archive.md.
type archiveKeys struct {
	root     string // the common beginning of the keys
	patterns []keyPattern
}

// keysOf returns the keys of an archive below the store's prefix. An empty id stands for any archive.
func keysOf(prefix, id string) archiveKeys {
	hex := func(digits int) string { return strings.Repeat(hexDigit, digits) }
	names := []string{objects.Marker, permit.ProbesDir + "/" + number + "-" + hex(16)}
	for _, kind := range []string{"point", "claim", "conflict", "judged", "held", "scrubbed"} {
		names = append(names, objects.PointsDir+"/"+number+"-"+number+"-"+hex(12)+"."+kind)
	}
	for _, kind := range []string{"chunk", "page", "manifest"} {
		names = append(names, hex(32)+"/"+number+"/"+number+"-"+hex(12)+"."+kind)
	}
	keys := archiveKeys{root: prefix + cmp.Or(id, hex(16)) + "/"}
	for _, name := range names {
		keys.patterns = append(keys.patterns, keyPattern(keys.root+name))
	}
	return keys
}

// canBeginWith reports whether some key of the pattern has the prefix `text`.
func (p keyPattern) canBeginWith(text string) bool {
	for ; p != "" && text != ""; p = p[1:] {
		switch afterDigits := strings.TrimLeft(text, "0123456789"); {
		case p[:1] == number && afterDigits != text:
			text = afterDigits
		case p[:1] == hexDigit && strings.Contains("0123456789abcdef", text[:1]), p[0] == text[0]:
			text = text[1:]
		default:
			return false
		}
	}
	return text == ""
}

// canEndWith reports whether some key of the pattern has the suffix `text`.
func (p keyPattern) canEndWith(text string) bool { return reversed(p).canBeginWith(reversed(text)) }

func reversed[T ~string](text T) T {
	b := []byte(text)
	slices.Reverse(b)
	return T(b)
}
