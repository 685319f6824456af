package meta

// SourceWasPartial is the reason in Mirror.Diverged of a topic that has all that its restore point had, which was itself
// a partial copy. The words are on disk.
const SourceWasPartial = "its source was a partial copy"

// IsRestoring reports whether a restore fills the topic. m may be nil.
func (m *Mirror) IsRestoring() bool { return m.IsCopying() && IsRestoreLink(m.Link) }

// IsPartial reports whether the topic began as a copy, and is not known to be whole. The mark stays for good. m may be nil.
func (m *Mirror) IsPartial() bool {
	if m == nil {
		return false
	}
	wasCancelled := m.Phase == Forced && len(m.Ends) == 0 // deleted, and its link has ended
	wasOpenedShort := m.Phase == Promoted && len(m.Diverged) > 0
	return m.IsRestoring() || wasCancelled || wasOpenedShort
}

// LacksOfSource reports whether a partial copy may lack records that the topic SourceID had. m may be nil.
func (m *Mirror) LacksOfSource() bool {
	return m.IsPartial() && (len(m.Diverged) != 1 || m.Diverged[0].Reason != SourceWasPartial)
}
