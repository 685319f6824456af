package meta

import (
	"math"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Kind implements Record.
func (*Archive) Kind() Kind { return KindArchive }

// Kind implements Record.
func (*Manifest) Kind() Kind { return KindManifest }

// Kind implements Record.
func (*Point) Kind() Kind { return KindPoint }

// Kind implements Record.
func (*RemovePoint) Kind() Kind { return KindRemovePoint }

// Kind implements Record.
func (*Retired) Kind() Kind { return KindRetired }

// Kind implements Record.
func (*Restore) Kind() Kind { return KindRestore }

func (*RemovePoint) version() uint8 { return 1 }

func (a *Archive) version() uint8 {
	if a.Hazard != "" {
		return 2
	}
	return 1
}

// version returns 3 if SkipsDamage is set, and otherwise 2 if NoGroups is set. Versions 1 and 2 have the same body, so
// the version number alone encodes that flag.
func (x *Restore) version() uint8 {
	if x.SkipsDamage {
		return 3
	}
	if x.NoGroups {
		return 2
	}
	return 1
}

func (m *Manifest) version() uint8 {
	if m.Cleaned != 0 || m.Reaped != 0 || m.Lowered != 0 || m.WantedCleaned != 0 || m.WantedReaped != 0 {
		return 4
	}
	if m.OldestAge != 0 || m.Kept != 0 {
		return 3
	}
	if m.DamageCount > 0 {
		return 2
	}
	return 1
}

func (p *Point) version() uint8 {
	if p.Read != 0 {
		return 2
	}
	return 1
}

func timestamp(r *bin.Reader) kafka.Timestamp { return kafka.Timestamp(r.Varlong()) }

// readEnum reads an enum value and fails the reader unless the value is between 1 and `last`.
func readEnum[T ~uint8](r *bin.Reader, last T) T {
	v := T(bounded(r, uint32(last)))
	if r.OK() && v == 0 {
		r.Fail(errValue)
	}
	return v
}

func appendNaturals(dst []byte, values ...int64) []byte {
	for _, v := range values {
		dst = bin.AppendUvarlong(dst, uint64(v))
	}
	return dst
}

func (a *Archive) body(dst []byte) []byte {
	dst = appendNaturals(bin.AppendString(dst, a.ID, true), a.Generation)
	dst = bin.AppendVarlong(bin.AppendUvarlong(dst, a.Claim), int64(a.Since))
	dst = appendNaturals(dst, int64(a.Ownership), a.NextPoint, a.Horizon)
	if a.version() >= 2 {
		dst = bin.AppendString(dst, a.Hazard, true)
	}
	return dst
}

func decodeArchive(version uint8, r *bin.Reader) *Archive {
	a := &Archive{ID: text(r, textMax), Generation: natural(r), Claim: r.Uvarlong(), Since: timestamp(r),
		Ownership: readEnum(r, Displaced), NextPoint: natural(r), Horizon: natural(r)}
	if version >= 2 {
		a.Hazard = text(r, textMax)
	}
	if r.OK() && a.version() != version {
		r.Fail(errValue)
	}
	return a
}

func (m *Manifest) body(dst []byte) []byte {
	dst = appendNaturals(bin.AppendUUID(dst, m.ID.TopicID), int64(m.ID.Partition), m.Version)
	dst = bin.AppendUvarlong(dst, m.Random)
	dst = appendNaturals(dst, int64(m.Size), int64(m.Sum), int64(m.State), int64(m.Start), int64(m.End), m.Bytes, int64(m.Epoch),
		m.Break, m.Whole)
	dst = appendNaturals(bin.AppendVarlong(dst, int64(m.WholeAt)), int64(m.Used))
	if m.version() >= 2 {
		dst = appendNaturals(dst, m.DamageCount)
	}
	if m.version() >= 3 {
		dst = appendNaturals(bin.AppendVarlong(dst, int64(m.OldestAge)), m.Chunks, int64(m.Kept))
	}
	if m.version() >= 4 {
		dst = appendNaturals(dst, int64(m.Cleaned), int64(m.Reaped), m.Lowered, int64(m.WantedCleaned), int64(m.WantedReaped))
	}
	return dst
}

func decodeManifest(version uint8, r *bin.Reader) *Manifest {
	id := decodePartitionID(r)
	m := &Manifest{ID: id, Version: natural(r), Random: r.Uvarlong(), Size: int(bounded(r, math.MaxInt32)), Sum: r.Uvarint(),
		State: readEnum(r, PartlyDamaged), Start: kafka.Offset(natural(r)), End: kafka.Offset(natural(r)), Bytes: natural(r),
		Epoch: kafka.LeaderEpoch(bounded(r, math.MaxInt32)), Break: natural(r), Whole: natural(r),
		WholeAt: timestamp(r), Used: kafka.Offset(natural(r))}
	if version >= 2 {
		m.DamageCount = natural(r)
	}
	if version >= 3 {
		m.OldestAge, m.Chunks, m.Kept = timestamp(r), natural(r), kafka.Offset(natural(r))
	}
	if version >= 4 {
		m.Cleaned, m.Reaped, m.Lowered = kafka.Offset(natural(r)), kafka.Offset(natural(r)), natural(r)
		m.WantedCleaned, m.WantedReaped = kafka.Offset(natural(r)), kafka.Offset(natural(r))
	}
	if r.OK() && (m.version() != version || m.State == PartlyDamaged && m.DamageCount == 0) {
		r.Fail(errValue)
	}
	return m
}

func (p PointID) append(dst []byte) []byte {
	return bin.AppendUvarlong(appendNaturals(dst, p.Generation, p.Number), p.Random)
}

func decodePointID(r *bin.Reader) PointID {
	return PointID{Generation: natural(r), Number: natural(r), Random: r.Uvarlong()}
}

func (p *Point) body(dst []byte) []byte {
	dst = bin.AppendVarlong(bin.AppendVarlong(p.ID.append(dst), int64(p.Began)), int64(p.Stored))
	dst = appendNaturals(dst, int64(p.Lacking))
	if p.version() >= 2 {
		dst = bin.AppendVarlong(dst, int64(p.Read))
	}
	return dst
}

func decodePoint(version uint8, r *bin.Reader) *Point {
	p := &Point{ID: decodePointID(r), Began: timestamp(r), Stored: timestamp(r), Lacking: int(bounded(r, math.MaxInt32))}
	if version >= 2 {
		p.Read = timestamp(r)
	}
	if r.OK() && p.version() != version {
		r.Fail(errValue)
	}
	return p
}

func (p *RemovePoint) body(dst []byte) []byte { return appendNaturals(dst, p.Number) }

func decodeRemovePoint(_ uint8, r *bin.Reader) *RemovePoint {
	return &RemovePoint{Number: natural(r)}
}

func (t *Retired) version() uint8 {
	if t.Name != "" {
		return 2
	}
	return 1
}

func (t *Retired) body(dst []byte) []byte {
	dst = appendNaturals(bin.AppendUUID(dst, t.ID), t.Since)
	if t.Name != "" {
		dst = bin.AppendString(dst, t.Name, true)
	}
	return dst
}

func decodeRetired(version uint8, r *bin.Reader) *Retired {
	t := &Retired{ID: kafka.TopicID(r.UUID()), Since: natural(r)}
	if version >= 2 {
		t.Name = text(r, textMax)
	}
	if r.OK() && t.version() != version {
		r.Fail(errValue)
	}
	return t
}

func (x *Restore) body(dst []byte) []byte {
	dst = bin.AppendString(bin.AppendString(appendNaturals(dst, x.Number), x.Store, true), x.Archive, true)
	dst = bin.AppendBool(appendNaturals(x.Point.append(dst), int64(x.Phase)), x.All)
	dst = bin.AppendVarlong(bin.AppendVarlong(dst, int64(x.Began)), int64(x.Ended))
	dst = appendNaturals(dst, int64(x.Topics), int64(x.Groups), int64(x.NoteCount), int64(len(x.Notes)))
	for _, line := range x.Notes {
		dst = bin.AppendString(dst, line, true)
	}
	if !x.SkipsDamage {
		return dst
	}
	dst = appendNaturals(bin.AppendString(bin.AppendBool(dst, x.NoGroups), string(x.GaveUpBy), true), int64(len(x.Skipped)))
	for _, s := range x.Skipped {
		dst = appendNaturals(appendPartitionID(dst, s.ID), int64(s.From), int64(s.To))
	}
	return dst
}

func decodeRestore(version uint8, r *bin.Reader) *Restore {
	x := &Restore{NoGroups: version >= 2, Number: int64(bounded(r, math.MaxInt32)),
		Origin: Origin{Store: text(r, textMax), Archive: text(r, textMax), Point: decodePointID(r)},
		Phase:  readEnum(r, Cancelled), All: flag(r), Began: timestamp(r), Ended: timestamp(r),
		Topics: int(bounded(r, math.MaxInt32)), Groups: int(bounded(r, math.MaxInt32)), NoteCount: int(bounded(r, math.MaxInt32))}
	for range count(r, math.MaxInt32, 1) {
		x.Notes = append(x.Notes, text(r, textMax))
	}
	if x.SkipsDamage = version >= 3; !x.SkipsDamage {
		return x
	}
	x.NoGroups, x.GaveUpBy = flag(r), kafka.Principal(text(r, textMax))
	for range count(r, math.MaxInt32, 19) {
		x.Skipped = append(x.Skipped, SkippedRange{ID: decodePartitionID(r), From: kafka.Offset(natural(r)), To: kafka.Offset(natural(r))})
	}
	return x
}
