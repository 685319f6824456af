package group

import (
	"testing"

	"holdfast/internal/coordinator/clienthistory"
)

// Measures what the group's history adds to each accepted heartbeat. Compare it with BenchmarkHeartbeat.
func BenchmarkNoteRequest(b *testing.B) {
	r := converge(b, 1000)
	from, _ := r.m.groups["g"].clientOf("member-1")
	accepted := clienthistory.Request{Member: from.Member, Sender: clienthistory.Sender{ClientID: from.ClientID, Host: from.Host}}
	for b.Loop() {
		r.m.NoteRequest(r.now, "g", accepted)
	}
}
