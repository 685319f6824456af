package meta

import (
	"math"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Kind implements Record.
func (*Walk) Kind() Kind { return KindWalk }

// Kind implements Record.
func (*DamagedObject) Kind() Kind { return KindFlaw }

// Kind implements Record.
func (*RemoveDamage) Kind() Kind { return KindRemoveFlaw }

func (*Walk) version() uint8         { return 1 }
func (*RemoveDamage) version() uint8 { return 1 }

func (f *DamagedObject) version() uint8 {
	if f.Loss != 0 {
		return 2
	}
	return 1
}

func appendPartitionID(dst []byte, id kafka.TopicIDPartition) []byte {
	return appendNaturals(bin.AppendUUID(dst, id.TopicID), int64(id.Partition))
}

func decodePartitionID(r *bin.Reader) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: kafka.TopicID(r.UUID()), Partition: kafka.PartitionIndex(bounded(r, math.MaxInt32))}
}

func (w *Walk) body(dst []byte) []byte {
	dst = appendNaturals(dst, int64(w.Of), int64(w.Stage))
	for _, t := range []kafka.Timestamp{w.Began, w.Proven, w.Ended} {
		dst = bin.AppendVarlong(dst, int64(t))
	}
	dst = appendNaturals(appendPartitionID(w.Point.append(dst), w.Next), w.Bytes, w.Total, int64(len(w.Open)))
	for _, p := range w.Open {
		dst = appendNaturals(appendPartitionID(dst, p.ID), int64(p.Offset))
	}
	return dst
}

func decodeWalk(_ uint8, r *bin.Reader) *Walk {
	w := &Walk{Of: readEnum(r, Scrub), Stage: readEnum(r, ReadsChanges), Began: timestamp(r), Proven: timestamp(r), Ended: timestamp(r),
		Point: decodePointID(r), Next: decodePartitionID(r), Bytes: natural(r), Total: natural(r)}
	for range count(r, WalkCursorsMax, 18) {
		w.Open = append(w.Open, WalkCursor{ID: decodePartitionID(r), Offset: kafka.Offset(natural(r))})
	}
	return w
}

func (k DamageKey) append(dst []byte) []byte {
	return bin.AppendString(appendPartitionID(dst, k.ID), k.Name, true)
}

func decodeDamageKey(r *bin.Reader) DamageKey {
	return DamageKey{ID: decodePartitionID(r), Name: text(r, textMax)}
}

func (f *DamagedObject) body(dst []byte) []byte {
	dst = bin.AppendString(f.DamageKey.append(dst), f.Topic, true)
	dst = appendNaturals(dst, int64(f.Size), int64(f.Sum), int64(f.From), int64(f.To), int64(f.Blocks))
	dst = bin.AppendString(bin.AppendString(dst, f.Cause, true), f.Text, true)
	dst = appendNaturals(bin.AppendVarlong(dst, int64(f.Found)), f.Version)
	dst = appendNaturals(f.In.append(dst), int64(f.Trace), f.First, f.Until)
	if f.Loss == 0 {
		return dst
	}
	if dst = bin.AppendBool(appendNaturals(dst, f.Loss), f.IsGivenUp()); !f.IsGivenUp() {
		return dst
	}
	dst = bin.AppendString(bin.AppendVarlong(dst, int64(f.GivenUp.At)), string(f.GivenUp.By), true)
	return bin.AppendString(dst, f.GivenUp.Reason, true)
}

func decodeDamagedObject(version uint8, r *bin.Reader) *DamagedObject {
	f := &DamagedObject{DamageKey: decodeDamageKey(r), Topic: text(r, textMax), Size: int(bounded(r, math.MaxInt32)), Sum: r.Uvarint(),
		From: kafka.Offset(natural(r)), To: kafka.Offset(natural(r)), Blocks: int(bounded(r, math.MaxInt32)),
		Cause: text(r, textMax), Text: text(r, textMax), Found: timestamp(r), Version: natural(r),
		In: decodePointID(r), Trace: readEnum(r, Bounded), First: natural(r), Until: natural(r)}
	if version < 2 {
		return f
	}
	if f.Loss = natural(r); flag(r) {
		f.GivenUp = Attribution{At: timestamp(r), By: kafka.Principal(text(r, textMax)), Reason: text(r, textMax)}
	}
	if r.OK() && f.Loss == 0 {
		r.Fail(errValue)
	}
	return f
}

func (f *RemoveDamage) body(dst []byte) []byte { return f.DamageKey.append(dst) }

func decodeRemoveDamage(_ uint8, r *bin.Reader) *RemoveDamage {
	return &RemoveDamage{decodeDamageKey(r)}
}
