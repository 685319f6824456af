package avro

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/avsc"
)

// fixedDecimalMax limits the size in bytes of a fixed that holds a decimal, as the decoder does.
const fixedDecimalMax = 1024

var uuidPattern = regexp.MustCompile(`^[[:xdigit:]]{8}(-?[[:xdigit:]]{4}){3}-?[[:xdigit:]]{12}$`)

// parseInteger returns the int or long for a number, or for a string as writeNumber formats it.
func (n *node) parseInteger(v *jsonin.Value, isDefault bool) (int64, error) {
	if v.Kind == jsonin.String && n.kind == avsc.Long && !isDefault {
		if number, err := strconv.ParseInt(v.Text, 10, 64); err == nil {
			return number, nil
		}
	}
	if v.Kind == jsonin.String && n.logical.layout != "" {
		return n.logical.parseTime(v)
	}
	if v.Kind != jsonin.Number {
		return 0, v.Expected("an integer")
	}
	bits := 64
	if n.kind == avsc.Int {
		bits = 32
	}
	number, err := v.Integer(bits, true)
	if err != nil {
		return 0, err
	}
	return number.Int64(), nil
}

func (l *logicalType) parseTime(v *jsonin.Value) (int64, error) {
	layout := l.layout
	if l.meaning == timeOfDay {
		layout = time.TimeOnly // With this layout, time.Parse accepts any fraction of a second.
	}
	t, err := time.Parse(layout, v.Text)
	if err != nil && layout == time.RFC3339Nano {
		return 0, v.ExpectedTimestamp()
	}
	if err != nil {
		example := time.Date(2024, time.February, 29, 23, 59, 58, 123e6, time.UTC)
		return 0, v.Expected(fmt.Sprintf("a date or time such as %q", example.Format(l.layout)))
	}
	seconds := t.Unix()
	switch l.meaning {
	case date:
		return seconds / secondsPerDay, nil
	case timeOfDay:
		seconds = int64(t.Hour()*3600 + t.Minute()*60 + t.Second())
	}
	nanos, unit := int64(t.Nanosecond()), 1e9/l.perSecond
	if nanos%unit != 0 {
		return 0, v.Errorf("%s is more precise than the field's unit of %v", v, time.Duration(unit))
	}
	count := big.NewInt(seconds)
	if count.Mul(count, big.NewInt(l.perSecond)).Add(count, big.NewInt(nanos/unit)); !count.IsInt64() {
		return 0, v.Errorf("%s is too far from 1970 for the field's unit of %v", v, time.Duration(unit))
	}
	return count.Int64(), nil
}

// parseBytes is the inverse of writeBytes.
func (n *node) parseBytes(v *jsonin.Value) ([]byte, error) {
	switch meaning := n.logical.meaning; {
	case meaning == decimal:
		return n.parseDecimal(v)
	case meaning == bigDecimal:
		d, err := v.Decimal()
		if err != nil {
			return nil, err
		}
		unscaled := jsonin.TwosComplement(d.Unscaled, 0)
		return binary.AppendVarint(append(binary.AppendVarint(nil, int64(len(unscaled))), unscaled...), int64(d.Scale)), nil
	case meaning == uuid && n.size == 16:
		if v.Kind != jsonin.String || !uuidPattern.MatchString(v.Text) {
			return nil, v.Expected("a UUID")
		}
		return hex.DecodeString(strings.ReplaceAll(v.Text, "-", ""))
	case meaning == duration && n.size == 12:
		return parseDuration(v)
	}
	return v.Base64()
}

func (n *node) parseDecimal(v *jsonin.Value) ([]byte, error) {
	d, err := v.Decimal()
	if err != nil {
		return nil, err
	}
	precision := wholeNumber(n.source.Property("precision"))
	unscaled, ok := d.At(n.logical.scale)
	switch {
	case !ok || len(strings.TrimPrefix(unscaled.String(), "-")) > precision:
		return nil, v.Expected(fmt.Sprintf("a decimal with at most %s before the point and %d after it",
			units.Plural(precision-n.logical.scale, "digit"), n.logical.scale))
	case n.size > fixedDecimalMax:
		return nil, v.Errorf("its fixed has more than %d bytes, which is too large for a decimal", fixedDecimalMax)
	}
	return jsonin.TwosComplement(unscaled, n.size), nil
}

func parseDuration(v *jsonin.Value) (b []byte, _ error) {
	for _, name := range []string{"months", "days", "milliseconds"} {
		part := v.Get(name)
		if part == nil || len(v.Members) != 3 {
			return nil, v.Expected(`a duration such as {"months":1,"days":2,"milliseconds":3}`)
		}
		number, err := part.Integer(32, false)
		if err != nil {
			return nil, err
		}
		b = binary.LittleEndian.AppendUint32(b, uint32(number.Uint64()))
	}
	return b, nil
}

// parseDefaultBytes returns the default of a bytes or fixed field, in which each character stands for one byte.
func parseDefaultBytes(v *jsonin.Value) (b []byte, _ error) {
	if v.Kind != jsonin.String || strings.ContainsFunc(v.Text, func(r rune) bool { return r > 0xff }) {
		return nil, v.Expected("a string of characters up to U+00FF")
	}
	for _, r := range v.Text {
		b = append(b, byte(r))
	}
	return b, nil
}
