package archive

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// WithTier returns the state of the log of the partition `p`, completed by what the metadata says about tiering.
func (l LogState) WithTier(image *meta.Image, p meta.Partition, now kafka.Timestamp) LogState {
	l.IsDated, l.Now, l.Leader = true, now, p.Leader
	if tier := image.Tier(kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index}); tier != nil {
		l.Tiered, l.Evictable = true, tier.Evictable
	}
	return l
}

func (l LogState) mayHaveEvicted() bool { return l.Evictable > l.Start }

// lacksAges reports whether a tiered partition has to be uploaded again, because its manifest has entries without
// ages. After the first eviction, the log cannot supply them any more.
func (l LogState) lacksAges(m *meta.Manifest) bool {
	return l.Tiered && m.Size > 0 && m.OldestAge == 0 && !l.mayHaveEvicted()
}

// keepingEvicted adapts the task to a partition whose manifest `m` may have the only copy of the offsets below
// Evictable. Instead of replacing the whole manifest, the task replaces only the entries from that offset on.
func (t Task) keepingEvicted(m *meta.Manifest) Task {
	switch {
	case m == nil, t.Action == Exclude: // The controller would refuse the manifest.
		return Task{}
	case t.Action == Replace:
		t.Action, t.Start, t.From = Extend, max(m.Start, t.Log.Start), t.Log.Evictable
	}
	return t
}

// AgeAt returns the time from which retention counts the age of the entry's records, as judged at the time `now`.
// A timestamp that lay in the future at the upload counts once its time has come, because the broker's clock may have
// been behind.
func (e Entry) AgeAt(now kafka.Timestamp) kafka.Timestamp {
	if e.MaxTimestamp <= now {
		return max(e.Age, e.MaxTimestamp)
	}
	return e.Age
}

// IsUploadedBy reports whether the entry is a chunk that the given broker is known to have uploaded.
func (e Entry) IsUploadedBy(id kafka.BrokerID) bool {
	return e.Uploader == int64(id)+1 && e.Uploader != 0
}

// IsDated reports whether the list has entries, and every entry has an age.
func (l ChunkList) IsDated() bool {
	lacksAge := func(e Entry) bool { return e.Age == 0 }
	return l.Start < l.End() && !slices.ContainsFunc(l.Pages, lacksAge) && !slices.ContainsFunc(l.Chunks, lacksAge)
}

// PageEntry returns the manifest entry of this page, which is stored as the object `o`. The entry has an age only if
// all chunks have one.
func (l ChunkList) PageEntry(o Object) Entry {
	page := Entry{Object: o, From: l.Start, To: l.End(), Bytes: l.Bytes()}
	if !l.IsDated() {
		return page
	}
	page.MaxTimestamp = kafka.NoTimestamp
	for _, e := range l.Chunks {
		page.MaxTimestamp, page.Age = max(page.MaxTimestamp, e.MaxTimestamp), max(page.Age, e.Age)
	}
	return page
}
