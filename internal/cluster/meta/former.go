package meta

import (
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// FormerDirectory is a data directory that a broker used before its current one. Starts is the last start number
// that the broker registered with that directory.
type FormerDirectory struct {
	ID     kafka.DirectoryID
	Starts uint64
}

// FormerMax is the maximum number of former data directories remembered per broker.
const FormerMax = 8

// HadDirectory reports whether `id` is one of the broker's former data directories.
func (b *Broker) HadDirectory(id kafka.DirectoryID) bool {
	return slices.ContainsFunc(b.Former, func(f FormerDirectory) bool { return f.ID == id })
}

// StartsOf returns the last start number that the broker registered with a current or former data directory.
// `known` is false for any other directory.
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
	if r.OK() && len(list) == 0 { // An empty list must be encoded with an earlier record version.
		r.Fail(errValue)
	}
	return list
}
