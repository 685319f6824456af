package encode

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/jsonout"
)

// isEqual reports whether two JSON values differ at most in their spelling and in the order of their keys.
func isEqual(a, b *jsonin.Value) bool {
	if a.Kind != b.Kind || len(a.Members) != len(b.Members) {
		return false
	}
	if len(a.Members) == 0 {
		return a.Text == b.Text || a.Kind == jsonin.Number && canonical(a.Text) == canonical(b.Text)
	}
	sorted := func(v *jsonin.Value) []*jsonin.Value {
		return slices.SortedStableFunc(slices.Values(v.Members), func(x, y *jsonin.Value) int { return strings.Compare(x.Name, y.Name) })
	}
	return slices.EqualFunc(sorted(a), sorted(b), func(x, y *jsonin.Value) bool { return x.Name == y.Name && isEqual(x, y) })
}

// canonical returns the same text for all spellings of a number.
func canonical(number string) string {
	if magnitude, isNegative := strings.CutPrefix(number, "-"); isNegative {
		return "-" + canonical(magnitude)
	}
	d, err := (&jsonin.Value{Text: number}).Decimal()
	if err != nil {
		return number
	}
	digits := d.Unscaled.String()
	significant := strings.TrimRight(digits, "0")
	if significant == "" {
		return "0"
	}
	return fmt.Sprintf("%se%d", significant, len(digits)-len(significant)-int(d.Scale))
}

// numerals returns the numbers in v, and the strings that contain only a number.
func numerals(v *jsonin.Value) (found []*jsonin.Value) {
	if jsonout.IsNumber(v.Text) {
		return []*jsonin.Value{v}
	}
	for _, m := range v.Members {
		found = append(found, numerals(m)...)
	}
	return found
}

// roundings returns the canonical texts that a tool may print for a number after converting it to a double.
func roundings(number string) (texts []string) {
	f, _ := strconv.ParseFloat(number, 64)
	f = max(-math.MaxFloat64, min(f, math.MaxFloat64)) // jq does this to a number that is out of range.
	// Tools print a double with as few digits as possible, with 17, or with all.
	for _, decimals := range []int{-1, 16, 308} {
		texts = append(texts, canonical(strconv.FormatFloat(f, 'e', decimals, 64)))
	}
	return texts
}

// looksRounded reports whether v is an unquoted number to which a conversion to a double rounds other integers too.
func looksRounded(v *jsonin.Value) bool {
	f, _ := strconv.ParseFloat(v.Text, 64)
	return v.Kind == jsonin.Number && math.Abs(f) >= 1<<53 && slices.Contains(roundings(v.Text), canonical(v.Text))
}

// withoutNumbersOf removes the numbers that `other` has without quotes. `other` may be nil.
func withoutNumbersOf(numbers []*jsonin.Value, other *jsonin.Value) []*jsonin.Value {
	if other == nil || len(numbers) == 0 {
		return numbers
	}
	has := map[string]bool{}
	for _, v := range numerals(other) {
		if v.Kind == jsonin.Number {
			has[canonical(v.Text)] = true
		}
	}
	return slices.DeleteFunc(numbers, func(v *jsonin.Value) bool { return has[canonical(v.Text)] })
}

// findRounded returns an error if `edited` has a new number that results from converting a number of `original` to a
// double. Numbers are matched by value, because an edit can move them.
func findRounded(original, edited *jsonin.Value) error {
	before, sources := numerals(original), map[string]string{}
	for _, v := range before {
		if !jsonout.ExceedsDouble(v.Text) {
			continue
		}
		for _, rounded := range roundings(v.Text) {
			if rounded != canonical(v.Text) {
				sources[rounded] = v.Text
			}
		}
	}
	if len(sources) == 0 {
		return nil
	}
	after, added := numerals(edited), map[string]int{}
	for _, v := range before {
		added[canonical(v.Text)]--
	}
	for _, v := range after {
		added[canonical(v.Text)]++
	}
	for _, v := range after {
		if number := canonical(v.Text); v.Kind == jsonin.Number && added[number] > 0 && sources[number] != "" {
			return v.Errorf("%.60s was rounded to %s, as jq 1.6 and JavaScript do; add --longs-as-strings to consume", sources[number], v)
		}
	}
	return nil
}

// jsonMerger writes the edited document of a JSON Schema record. Unedited values keep their original spelling, such as
// 1.0, and numbers that were printed as strings become numbers again.
type jsonMerger struct {
	out []byte
	// kinds has the original type of each numeral that exceeds a double. It is nil if numbers were printed as numbers.
	kinds map[numeral]jsonin.Kind
}

// numeral identifies a number or a string of digits by its field name and its text. An empty part matches any.
type numeral struct{ field, text string }

func mergeJSON(original, edited *jsonin.Value, hasLongsAsStrings bool) []byte {
	var m jsonMerger
	if hasLongsAsStrings {
		m.kinds = map[numeral]jsonin.Kind{}
		m.index(original, ".")
	}
	m.write(original, edited, ".")
	return m.out
}

// fieldOf returns the field name of a member of v. The items of an array share the name of the array.
func fieldOf(v, member *jsonin.Value, field string) string {
	if v.Kind == jsonin.Array {
		return field
	}
	return "." + member.Name
}

func (m *jsonMerger) index(v *jsonin.Value, field string) {
	if jsonout.ExceedsDouble(v.Text) {
		m.kinds[numeral{field, v.Text}], m.kinds[numeral{field: field}], m.kinds[numeral{text: v.Text}] = v.Kind, v.Kind, v.Kind
	}
	for _, member := range v.Members {
		m.index(member, fieldOf(v, member, field))
	}
}

// wasNumber reports whether the string v stands for a number. `original` is the value that was in its place, or nil.
func (m *jsonMerger) wasNumber(original, v *jsonin.Value, field string) bool {
	if m.kinds == nil || !jsonout.IsNumber(v.Text) {
		return false
	}
	if original != nil && original.Text == v.Text {
		return jsonout.ExceedsDouble(v.Text)
	}
	if kind, ok := m.kinds[numeral{field, v.Text}]; ok { // The value has moved within an array.
		return kind == jsonin.Number
	}
	if original != nil && original.Kind == jsonin.String {
		return false
	}
	if original != nil && original.Kind == jsonin.Number && jsonout.ExceedsDouble(v.Text) {
		return true
	}
	return m.kinds[numeral{field: field}] == jsonin.Number || m.kinds[numeral{text: v.Text}] == jsonin.Number
}

func (m *jsonMerger) write(original, v *jsonin.Value, field string) {
	switch {
	case len(v.Members) > 0:
		m.writeMembers(original, v, field)
	case original != nil && isEqual(original, v):
		m.out = append(m.out, original.JSON...)
	case v.Kind == jsonin.String && m.wasNumber(original, v, field):
		m.out = append(m.out, v.Text...)
	default:
		m.out = append(m.out, v.JSON...)
	}
}

func (m *jsonMerger) writeMembers(original, v *jsonin.Value, field string) {
	originals := map[string]*jsonin.Value{}
	if original != nil {
		for _, member := range original.Members {
			originals[member.Name] = member
		}
	}
	m.out = append(m.out, v.JSON[0])
	for at, member := range v.Members {
		if at > 0 {
			m.out = append(m.out, ',')
		}
		if v.Kind == jsonin.Object {
			m.out = append(m.out, jsonout.Quote(member.Name)+":"...)
		}
		m.write(originals[member.Name], member, fieldOf(v, member, field))
	}
	m.out = append(m.out, v.JSON[len(v.JSON)-1])
}
