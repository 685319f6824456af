package decode

import (
	"errors"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/decode/protobuf"
)

// messageAt finds the message that indexes stand for.
type messageAt func(protobuf.Indexes) (protobuf.Message, error)

// writeIndexed reads the message indexes behind a schema id, and the message behind them. It returns that message's name.
func writeIndexed(w *jsonout.Writer, data []byte, at messageAt) string {
	indexes, payload, err := protobuf.CutIndexes(data)
	if err != nil {
		return writeGuessed(w, data, at, err)
	}
	message, err := at(indexes)
	if err != nil {
		return writeGuessed(w, data, at, err)
	}
	// The first byte of a message reads as a count of four or more.
	if len(indexes) >= 4 {
		if name, done := attempt(w, protobuf.NoIndexes, data, at); done {
			return name
		}
		message.DecodeExactly(w, payload)
		return message.Name()
	}
	message.Decode(w, payload)
	return message.Name()
}

// writeGuessed is for serializers that write no indexes, as that of KafkaJS, or unsigned ones, as old ones of Confluent.
func writeGuessed(w *jsonout.Writer, data []byte, at messageAt, why error) string {
	for _, cut := range []cutter{protobuf.NoIndexes, protobuf.CutUnsignedIndexes} {
		if name, done := attempt(w, cut, data, at); done {
			return name
		}
	}
	w.Fail(why)
	return ""
}

type cutter func([]byte) (protobuf.Indexes, []byte, error)

// attempt leaves w empty unless it is done: the bytes fit exactly, or are over a limit.
func attempt(w *jsonout.Writer, cut cutter, data []byte, at messageAt) (name string, done bool) {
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
