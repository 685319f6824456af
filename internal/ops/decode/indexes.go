package decode

import (
	"errors"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/decode/protobuf"
)

// messageAt returns the Protobuf message type that a list of message indexes selects.
type messageAt func(protobuf.Indexes) (protobuf.Message, error)

// writeIndexed parses the Protobuf message indexes that follow a schema id, and writes the message after them as
// JSON. It returns the name of the message type.
func writeIndexed(w *jsonout.Writer, data []byte, at messageAt) string {
	indexes, payload, err := protobuf.CutIndexes(data)
	if err != nil {
		return writeGuessed(w, data, at, err)
	}
	message, err := at(indexes)
	if err != nil {
		return writeGuessed(w, data, at, err)
	}
	// The first byte of a message without indexes would parse as a count of four or more, so try that reading
	// first.
	if len(indexes) >= 4 {
		if name, done := tryDecode(w, protobuf.NoIndexes, data, at); done {
			return name
		}
		message.DecodeExactly(w, payload)
		return message.Name()
	}
	message.Decode(w, payload)
	return message.Name()
}

// writeGuessed decodes data from serializers that write no message indexes (KafkaJS) or unsigned indexes (old
// Confluent versions). If neither format fits, it fails the writer with `why`.
func writeGuessed(w *jsonout.Writer, data []byte, at messageAt, why error) string {
	for _, cut := range []indexParser{protobuf.NoIndexes, protobuf.CutUnsignedIndexes} {
		if name, done := tryDecode(w, cut, data, at); done {
			return name
		}
	}
	w.Fail(why)
	return ""
}

type indexParser func([]byte) (protobuf.Indexes, []byte, error)

// tryDecode decodes the data using one format of message indexes. `done` is true if the data matches the message
// exactly or exceeds a limit. Otherwise w is left empty.
func tryDecode(w *jsonout.Writer, cut indexParser, data []byte, at messageAt) (name string, done bool) {
	indexes, payload, err := cut(data)
	if err != nil {
		return "", false
	}
	message, err := at(indexes)
	if err != nil {
		return "", false
	}
	message.DecodeExactly(w, payload)
	if _, err := w.Finish(); err != nil && !errors.Is(err, jsonout.ErrLimit) {
		w.Reset()
		return "", false
	}
	return message.Name(), true
}
