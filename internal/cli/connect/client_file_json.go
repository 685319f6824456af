package connect

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"holdfast/internal/config"
)

// parseJSONProperties reads the JSON object that librdkafka's bindings take, like config.ParseProperties. `data` must begin
// with a brace. A null value is left out, but a null list of brokers counts as an empty one.
func parseJSONProperties(data []byte) (list []config.Setting, err error) {
	err = json.Unmarshal(data, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		// The library's message quotes a character, which may belong to a password.
		return nil, &config.SyntaxError{Line: 1 + bytes.Count(data[:max(0, syntax.Offset-1)], []byte("\n")),
			Cause: "invalid JSON; check the quotes and commas, and remove comments"}
	}
	in := json.NewDecoder(bytes.NewReader(data))
	if _, err := in.Token(); err != nil {
		return nil, err
	}
	line, counted := 1, int64(0)
	for in.More() {
		key, err := in.Token()
		if err != nil {
			return nil, err
		}
		line += bytes.Count(data[counted:in.InputOffset()], []byte("\n"))
		counted = in.InputOffset()
		var value json.RawMessage
		if err := in.Decode(&value); err != nil {
			return nil, err
		}
		if string(value) != "null" || key == brokersKey || key == oldBrokersKey {
			list = append(list, config.Setting{Key: fmt.Sprint(key), Value: propertyText(value), Origin: fmt.Sprintf("line %d", line)})
		}
	}
	return list, nil
}

// propertyText returns a JSON value as a properties file would have it. A list of strings is joined with commas. Any other
// list or object stays JSON, in which looksLikeBrokers still finds addresses.
func propertyText(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	var items []string
	if json.Unmarshal(value, &items) == nil {
		return strings.Join(items, ",")
	}
	return string(value)
}
