package meta

import (
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// FormerDirectory is a data directory that a broker has not registered with since, and the last start that it did.
type FormerDirectory struct {
	ID     kafka.DirectoryID
	Starts uint64
}

// FormerMax bounds those of one broker.
const FormerMax = 8

// HadDirectory reports whether the directory is a former one of the broker.
func (b *Broker) HadDirectory(id kafka.DirectoryID) bool {
	return slices.ContainsFunc(b.Former, func(f FormerDirectory) bool { return f.ID == id })
}

// StartsOf is the last start that the broker has registered of a directory, a former one too.
func (b *Broker) StartsOf(id kafka.DirectoryID) (starts uint64, known bool) {
	for _, f := range b.Former {
		if f.ID == id {
			return f.Starts, true
		}
	}
	return b.Starts, b.HasDirectory(id)
}

func appendFormer(dst []byte, list []FormerDirectory) []byte {
	dst = bin.AppendUvarint(dst, uint32(len(list)))
	for _, f := range list {
		dst = bin.AppendUvarlong(bin.AppendUUID(dst, f.ID), f.Starts)
	}
	return dst
}

func decodeFormer(r *bin.Reader) (list []FormerDirectory) {
	for range count(r, FormerMax, 17) {
		list = append(list, FormerDirectory{ID: kafka.DirectoryID(r.UUID()), Starts: r.Uvarlong()})
	}
	if r.OK() && len(list) == 0 { // an earlier version holds that
		r.Fail(errValue)
	}
	return list
}
