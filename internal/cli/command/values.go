package command

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// NumberOf is a setting of a topic; not ok where the cluster does not tell it.
func NumberOf(r kadm.ResourceConfig, key string) (n int64, ok bool) {
	at := slices.IndexFunc(r.Configs, func(c kadm.Config) bool { return c.Key == key })
	if at < 0 || r.Configs[at].Value == nil {
		return 0, false
	}
	n, err := strconv.ParseInt(*r.Configs[at].Value, 10, 64)
	return n, err == nil
}

func Put[V any](m map[string]map[int32]V, topic string, partition int32, v V) {
	if m[topic] == nil {
		m[topic] = map[int32]V{}
	}
	m[topic][partition] = v
}

type PrintedHeader struct {
	Key         string  `json:"key"`
	KeyBase64   string  `json:"key_base64,omitempty"` // too, where the key is no text: JSON would change it
	Value       *string `json:"value"`
	ValueBase64 string  `json:"value_base64,omitempty"`
}

// PrintableHeader is a header of a record as JSON can hold it.
func PrintableHeader(key string, value []byte) PrintedHeader {
	h := PrintedHeader{Key: key}
	_, h.KeyBase64 = Printable([]byte(key))
	h.Value, h.ValueBase64 = Printable(value)
	return h
}

// Printable is the text of bytes, or nil and their base64 where they are no text.
func Printable(b []byte) (text *string, encoded string) {
	if b == nil {
		return nil, ""
	}
	if !utf8.Valid(b) {
		return nil, base64.StdEncoding.EncodeToString(b)
	}
	s := string(b)
	return &s, ""
}

// SomeNames shortens a list for one line.
func SomeNames(names []string) string {
	if len(names) > SomeShown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:SomeShown], ", "), len(names)-SomeShown)
	}
	return strings.Join(names, ", ")
}

// AreText names brokers as the subject of what they are.
func AreText(list []int32) string {
	if len(list) == 1 {
		return fmt.Sprintf("broker %d is", list[0])
	}
	return fmt.Sprintf("brokers %s are", Joined(list, " and "))
}

func Dash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// Detailed is the text of a broker's answer. Where the broker says what is wrong,
// that replaces the text that Kafka has in stock for the code, which may say
// something else.
func Detailed(err error, message string) string {
	var code *kerr.Error
	if message != "" && errors.As(err, &code) {
		return code.Message + ": " + Clean(message)
	}
	return err.Error()
}

// Deref is the text, or the empty one where there is none.
func Deref(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}

// CmpOr is the first error of the two that is one.
func CmpOr(first, second error) error {
	if first != nil {
		return first
	}
	return second
}

func Joined(list []int32, separator string) string {
	text := make([]string, len(list))
	for i, id := range list {
		text[i] = fmt.Sprint(id)
	}
	return strings.Join(text, separator)
}

func Offset(o int64) string {
	if o < 0 {
		return "?"
	}
	return fmt.Sprint(o)
}

// SomeShown is how many partitions a few lines name.
const SomeShown = 8

func BytesText(n int64) string {
	const step = 1024
	if n < step {
		return fmt.Sprintf("%d B", n)
	}
	f, units := float64(n), []string{"KiB", "MiB", "GiB", "TiB", "PiB"}
	i := -1
	for f >= step && i+1 < len(units) {
		f /= step
		i++
	}
	return fmt.Sprintf("%.1f %s", f, units[i])
}
