package brokerfacts

import (
	"slices"
	"time"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/platform/shell"
)

// Facts is what a broker states about itself. A field has its zero value if the broker has not answered, is starting, or is
// too old to report it.
type Facts struct {
	// Machine is the broker's machine.name.
	Machine string `json:"machine,omitempty"`
	// AccessSettings holds the access control settings from the broker's configuration file. Lists of users are hashed.
	AccessSettings map[string]string `json:"access_settings,omitempty"`
	Disk           *Disk             `json:"disk,omitempty"`
	// RecentStalls counts the stalls of the broker's disk in the last five minutes, and is 0 once they have ended. It is nil if
	// the broker has not reported it, or holds no partitions.
	RecentStalls *int `json:"recent_stalls,omitempty"`
	// DemotedLag summarizes a demoted broker's out-of-sync replicas in the partitions that this broker leads.
	DemotedLag DemotedLag `json:"left_out,omitzero"`
	// Diverged describes the replicas on this broker that are offline because they have diverged.
	Diverged DivergedReplicas `json:"diverged,omitzero"`
	// BrokerLinks lists the links to other members that are not known to be healthy, and the links to fenced members.
	BrokerLinks []reach.Link `json:"broker_links,omitempty"`
}

// Printable returns a copy in which control characters are escaped in the fields that findings quote.
func (f Facts) Printable() Facts {
	f.Machine, f.BrokerLinks = shell.Visible(f.Machine), slices.Clone(f.BrokerLinks)
	for i, l := range f.BrokerLinks {
		f.BrokerLinks[i].StaleDNS = shell.Visible(l.StaleDNS)
	}
	return f
}

// Disk is the data directory. Sizes are bytes, and counts begin with the broker's start.
type Disk struct {
	Path  string `json:"path"`
	Free  int64  `json:"free"`
	Total int64  `json:"total"`
	// Reserve is the free space with which a full directory takes writes again.
	Reserve int64 `json:"reserve"`
	Full    bool  `json:"full"`
	// Failed: it has stopped after a failed write or sync. The check "storage" says why.
	Failed          bool    `json:"failed"`
	JournalUsed     int64   `json:"journal_used"`
	JournalSize     int64   `json:"journal_size"`
	FlushRounds     int64   `json:"flush_rounds"`
	FlushedBytes    int64   `json:"flushed_bytes"`
	FlushSeconds    float64 `json:"flush_seconds"`
	ScrubbedBytes   int64   `json:"scrubbed_bytes"`
	CorruptSegments int     `json:"corrupt_segments"`
	// ScrubAgeSeconds is the longest time for which a closed segment may not have been checked; absent: it is not known.
	ScrubAgeSeconds *float64 `json:"scrub_age_seconds,omitempty"`
	// ProbeSeconds is how long a write of 4 KiB takes to reach stable storage.
	ProbeSeconds   float64 `json:"probe_seconds"`
	BytesPerSecond int64   `json:"bytes_per_second"`
	Hangs          bool    `json:"hangs"`
}

// DemotedLag summarizes the out-of-sync replicas of a demoted broker, as seen by their leaders.
type DemotedLag struct {
	Partitions int `json:"partitions"`
	// CatchingUp counts the replicas that have not yet reached the log end offset of their current leader.
	CatchingUp int `json:"catching_up"`
	// LagMs is the largest lag among the replicas that are not counted in CatchingUp.
	LagMs int64 `json:"lag_ms"`
}

// Add merges the numbers in `more`, typically from another leader, into l.
func (l *DemotedLag) Add(more DemotedLag) {
	l.Partitions += more.Partitions
	l.CatchingUp += more.CatchingUp
	l.LagMs = max(l.LagMs, more.LagMs)
}

// IsWithin reports whether no replica is still catching up or more than `lag` behind its leader.
func (l DemotedLag) IsWithin(lag time.Duration) bool {
	return l.CatchingUp == 0 && l.LagMs <= lag.Milliseconds()
}
