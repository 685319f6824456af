package meta

import (
	"fmt"
	"math"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// partitionsMax is the largest value of Incident.Partitions that can be encoded.
const partitionsMax = math.MaxInt32

// Kind implements Record.
func (*Incident) Kind() Kind { return KindIncident }

// Kind implements Record.
func (*Acceptance) Kind() Kind { return KindAcceptance }

// version returns 2 if Empty is set. Both versions have the same body.
func (x *Incident) version() uint8 {
	if x.Empty {
		return 2
	}
	return 1
}

func (*Acceptance) version() uint8 { return 1 }

func (x *Incident) body(dst []byte) []byte {
	dst = bin.AppendUvarlong(dst, uint64(x.Number))
	dst = append(dst, byte(x.Cause))
	dst = x.append(dst)
	dst = bin.AppendUvarint(dst, uint32(x.Partitions))
	dst = bin.AppendUvarint(dst, uint32(len(x.Ranges)))
	for _, r := range x.Ranges {
		dst = r.append(dst)
	}
	dst = bin.AppendUvarlong(dst, uint64(x.Folded))
	dst = bin.AppendBool(dst, x.Accepted != nil)
	if x.Accepted != nil {
		dst = x.Accepted.append(dst)
	}
	return dst
}

func decodeIncident(version uint8, r *bin.Reader) *Incident {
	x := &Incident{Number: natural(r), Cause: Cause(r.Int8()), Attribution: decodeAttribution(r, reasonMax), Empty: version >= 2}
	if _, known := causeNames[x.Cause]; r.OK() && !known {
		r.Fail(fmt.Errorf("cause %d: %w", x.Cause, errValue))
	}
	x.Partitions = int(bounded(r, partitionsMax))
	const rangeBytesMin = 4
	n := count(r, rangesBytesMax/rangeBytesMin, rangeBytesMin)
	begin := r.Position()
	for range n {
		x.Ranges = append(x.Ranges, Range{Topic: text(r, rangesBytesMax), Partition: kafka.PartitionIndex(r.Varint()),
			From: kafka.Offset(r.Varlong()), To: kafka.Offset(r.Varlong())})
	}
	if size := r.Position() - begin; r.OK() && size > rangesBytesMax {
		r.Fail(fmt.Errorf("ranges of %d bytes: %w", size, errValue))
	}
	x.Folded = natural(r)
	if flag(r) {
		accepted := decodeAttribution(r, AcceptReasonMax)
		x.Accepted = &accepted
	}
	return x
}

func (c *Acceptance) body(dst []byte) []byte {
	return c.append(bin.AppendUvarlong(dst, uint64(c.Number)))
}

func decodeAcceptance(_ uint8, r *bin.Reader) *Acceptance {
	return &Acceptance{Number: natural(r), Attribution: decodeAttribution(r, AcceptReasonMax)}
}

func (s Attribution) append(dst []byte) []byte {
	dst = bin.AppendVarlong(dst, int64(s.At))
	dst = bin.AppendString(dst, string(s.By), true)
	return bin.AppendString(dst, s.Reason, true)
}

func decodeAttribution(r *bin.Reader, most int) Attribution {
	return Attribution{At: kafka.Timestamp(r.Varlong()), By: kafka.Principal(text(r, principalMax)), Reason: text(r, most)}
}

func (r Range) append(dst []byte) []byte {
	dst = bin.AppendString(dst, r.Topic, true)
	dst = bin.AppendVarint(dst, int32(r.Partition))
	dst = bin.AppendVarlong(dst, int64(r.From))
	return bin.AppendVarlong(dst, int64(r.To))
}
