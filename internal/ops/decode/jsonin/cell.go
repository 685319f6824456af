package jsonin

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"
)

// Column is the set of values that a schema takes for a column of a CSV file. It is zero if the schema does not say.
type Column uint8

// The kinds of values that a Column can take.
const (
	TakesText   Column = 1 << iota // any string, including the empty one
	TakesSymbol                    // strings of a certain form, such as dates or the symbols of an enum
	TakesInteger
	TakesNumber
	TakesBool
	TakesNull
	TakesJSON // an object or an array
)

var (
	// An integer has no exponent, because a spreadsheet that writes 1.54182E+18 has dropped digits. 1.000 may be a thousand.
	integerCell = regexp.MustCompile(`^(?:\+|(-))?0*(\d+)(?:[.,]00?)?$`)
	numberCell  = regexp.MustCompile(`^(?:\+|(-))?0*(\d*)([.,]\d+)?([eE][+-]?\d+)?$`)
	startsDigit = regexp.MustCompile(`^[+-]?[.,]?\d`)
	groupedCell = regexp.MustCompile(`^\s*[+-]?[1-9]\d{0,2}[.,]\d{3}\s*$`)
	timeCell    = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d(?:\.\d+)?)(Z|[+-]\d\d:\d\d)?$`)
	boolCells   = map[string]string{"true": "true", "yes": "true", "1": "true", "false": "false", "no": "false", "0": "false"}
)

// MayGroupThousands reports whether the point or comma in a number may also be a thousands separator, as in 1.234.
func MayGroupThousands(cell string) bool { return groupedCell.MatchString(cell) }

// Cell converts the string v, which is a cell of a CSV file, to the JSON that its column takes. It returns "" if the
// cell is empty and its field must be left out.
func (v *Value) Cell(c Column) (string, error) {
	text := strings.TrimSpace(v.Text)
	switch {
	case c == 0 || c&TakesText != 0:
		return string(v.JSON), nil
	case text == "" && c&TakesNull != 0:
		return "null", nil
	case text == "":
		return "", nil
	case c&TakesJSON != 0 && (text[0] == '{' || text[0] == '[') && json.Valid([]byte(text)):
		return text, nil
	case c&TakesNumber != 0 && MayGroupThousands(text) && strings.Contains(text, ","):
		return "", v.Errorf("the comma in %s is ambiguous: write %s or %s", text,
			strings.Replace(text, ",", "", 1), strings.Replace(text, ",", ".", 1))
	case c&TakesNumber != 0 && startsDigit.MatchString(text) && numberCell.MatchString(text):
		parts := numberCell.FindStringSubmatch(text)
		return parts[1] + cmp.Or(parts[2], "0") + strings.Replace(parts[3], ",", ".", 1) + parts[4], nil
	case c&TakesInteger != 0 && integerCell.MatchString(text):
		return integerCell.ReplaceAllString(text, "$1$2"), nil
	case c&TakesBool != 0 && boolCells[strings.ToLower(text)] != "":
		return boolCells[strings.ToLower(text)], nil
	case c&TakesSymbol != 0 && timeCell.MatchString(text):
		text = timeCell.ReplaceAllString(text, "${1}T$2$3")
	case c&TakesSymbol != 0 || text == "NaN" || strings.TrimPrefix(text, "-") == "Infinity":
	case c&TakesNumber != 0:
		return "", v.Expected("a number such as -1234.5, without thousands separators or a unit")
	case c&TakesInteger != 0:
		return "", v.Expected("an integer with all its digits, and without separators")
	}
	quoted, err := json.Marshal(text)
	return string(quoted), err
}

// ExpectedTimestamp returns an *Error for a value that is not a time in RFC 3339.
func (v *Value) ExpectedTimestamp() error {
	if parts := timeCell.FindStringSubmatch(v.Text); parts != nil && parts[3] == "" {
		return v.Errorf("the time has no time zone; write %[1]sZ if it is in UTC, or add its offset, as in %[1]s+01:00",
			parts[1]+"T"+parts[2])
	}
	return v.Expected(`a date and time with its zone, such as "2024-02-29T23:59:58Z"`)
}
