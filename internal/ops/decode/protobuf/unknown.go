package protobuf

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/internal/ops/decode/jsonout"
)

// unknown writes the fields that are not in the schema, keyed by field number. validate has already checked that
// they are well-formed.
func (p printer) unknown(data []byte) {
	if len(data) == 0 {
		return
	}
	fields := byNumber(data)
	for _, number := range slices.Sorted(maps.Keys(fields)) {
		p.label(strconv.Itoa(int(number)))
		if len(fields[number]) == 1 {
			p.unknownValue(fields[number][0])
			continue
		}
		p.w.Open('[')
		for _, field := range fields[number] {
			p.w.Next()
			p.unknownValue(field)
		}
		p.w.Close(']')
	}
}

// byNumber splits well-formed fields, and groups them by field number.
func byNumber(data []byte) map[protowire.Number][][]byte {
	fields := map[protowire.Number][][]byte{}
	for len(data) > 0 {
		number, _, size := protowire.ConsumeField(data)
		fields[number] = append(fields[number], data[:size])
		data = data[size:]
	}
	return fields
}

func (p printer) unknownValue(field []byte) {
	_, wire, tag := protowire.ConsumeTag(field)
	body := field[tag:]
	switch wire {
	case protowire.VarintType:
		n, _ := protowire.ConsumeVarint(body)
		text := strconv.FormatUint(n, 10)
		if p.w.LongsAsStrings && jsonout.ExceedsDouble(text) {
			text = `{"varint":"` + text + `"}` // A plain string would be encoded as a string.
		}
		p.w.Raw(text)
	case protowire.Fixed32Type:
		n, _ := protowire.ConsumeFixed32(body)
		p.w.Raw(fmt.Sprintf(`"0x%08x"`, n))
	case protowire.Fixed64Type:
		n, _ := protowire.ConsumeFixed64(body)
		p.w.Raw(fmt.Sprintf(`"0x%016x"`, n))
	case protowire.BytesType:
		body, _ = protowire.ConsumeBytes(body)
		p.unknownBytes(body)
	default:
		p.unknownBytes(body)
	}
}

func (p printer) unknownBytes(b []byte) {
	if utf8.Valid(b) && !bytes.ContainsFunc(b, unicode.IsControl) && !fixedPattern.Match(b) {
		p.w.String(b)
		return
	}
	p.w.Open('{')
	p.label("base64")
	p.w.Base64(b)
	p.w.Close('}')
}
