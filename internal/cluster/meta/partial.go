package meta

// SourceWasPartial is the reason in Mirror.Diverged for a topic that was fully restored from a backup of an
// incomplete copy. The text is stored on disk and must not change.
const SourceWasPartial = "its source was a partial copy"

// IsRestoring reports whether the topic is being restored from a backup. m may be nil.
func (m *Mirror) IsRestoring() bool { return m.IsCopying() && IsRestoreLink(m.Link) }

// IsAttached reports whether a running restore has created the topic with its old id, and leaves its records in the
// store. A topic that a restore copies never gets its old id. m may be nil.
func (m *Mirror) IsAttached() bool { return m.IsRestoring() && m.SourceID == m.ID }

// IsPartial reports whether the topic was created as a copy and is not known to be complete. A copy that ends
// incomplete keeps this mark permanently. m may be nil.
func (m *Mirror) IsPartial() bool {
	if m == nil {
		return false
	}
	wasCancelled := m.Phase == Forced && len(m.Ends) == 0 // The topic was deleted while copying, and its link was removed.
	wasOpenedShort := m.Phase == Promoted && len(m.Diverged) > 0
	return m.IsRestoring() || wasCancelled || wasOpenedShort
}

// MayLackSourceRecords reports whether the topic is an incomplete copy that may lack records that its source topic
// (SourceID) had. m may be nil.
func (m *Mirror) MayLackSourceRecords() bool {
	return m.IsPartial() && (len(m.Diverged) != 1 || m.Diverged[0].Reason != SourceWasPartial)
}
