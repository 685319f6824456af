package display

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/platform/shell"
)

// Clean escapes the invisible and control characters in an untrusted name, so that it can be printed on one line of
// a terminal.
func Clean(text string) string { return shell.Visible(text) }

// IsPadded reports whether a text begins or ends with white space, which a reader does not see.
func IsPadded(text string) bool { return text != strings.TrimSpace(text) }

// NumberOf returns the integer value of a setting. `ok` is false if the setting is missing or is not an integer.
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

// SomeNames joins the first SomeShown names with commas, and appends "and N more" for the rest.
func SomeNames(names []string) string {
	if len(names) > SomeShown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:SomeShown], ", "), len(names)-SomeShown)
	}
	return strings.Join(names, ", ")
}

// AreText formats broker ids as the start of a sentence: "broker 1 is" or "brokers 1 and 2 are".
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

// Detailed formats an error code from a broker's response. If the broker sent a message, that replaces Kafka's
// generic description of the code, which may not match the real cause.
func Detailed(err error, message string) string {
	var code *kerr.Error
	if message != "" && errors.As(err, &code) {
		return code.Message + ": " + Clean(message)
	}
	return err.Error()
}

// Deref returns the string that `text` points to, or "" if `text` is nil.
func Deref(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}

// CmpOr returns the first of the two errors that is not nil.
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

// SomeShown is how many items, such as partitions or names, a shortened list shows.
const SomeShown = 8
