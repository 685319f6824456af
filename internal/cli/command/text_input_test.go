package command

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"
)

// Text encoded as UTF-16 decodes to the original in either byte order. Arbitrary bytes decode to valid UTF-8,
// possibly followed by an error.
func FuzzUTF16(f *testing.F) {
	for _, seed := range []string{"a\r\nb\n", "ä𝄞\n", "", "\r\r\n\r", "\ufeff\ufeff", "\x00", "\xd8\x00\xdc"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for e, order := range map[encoding]binary.AppendByteOrder{encodingLE: binary.LittleEndian, encodingBE: binary.BigEndian} {
			if out, err := io.ReadAll(newTextReader(bytes.NewReader(data), e)); !utf8.Valid(out) || err == nil && len(data)%2 == 1 {
				t.Fatalf("%q became %q, %v", data, out, err)
			}
			if !utf8.Valid(data) {
				continue
			}
			saved := order.AppendUint16(nil, 0xfeff)
			for _, u := range utf16.Encode([]rune(string(data))) {
				saved = order.AppendUint16(saved, u)
			}
			for name, in := range map[string]io.Reader{"at once": bytes.NewReader(saved), "byte by byte": iotest.OneByteReader(bytes.NewReader(saved))} {
				out, err := io.ReadAll(newTextReader(in, e))
				if want := strings.ReplaceAll(string(data), "\r\n", "\n"); err != nil || string(out) != want {
					t.Fatalf("%s: %q came back as %q, %v", name, want, out, err)
				}
			}
		}
	})
}
