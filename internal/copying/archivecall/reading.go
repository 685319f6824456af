package archivecall

import (
	"time"

	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Job is the objects of a manifest that have offsets from one on, and are to be read.
type Job struct {
	ID       kafka.TopicIDPartition `json:"id"`
	Manifest catalog.Object         `json:"manifest"`
	From     kafka.Offset           `json:"from,omitzero"`
	// Beside is a manifest whose objects were read before, or zero.
	Beside catalog.Object `json:"beside,omitzero"`
	// Flawed are the names of the partition's objects that are known to be damaged.
	Flawed []string `json:"flawed,omitzero"`
}

// Outcome is how far a Job has come. With Error, what came before it counts.
type Outcome struct {
	Next kafka.Offset `json:"next"`
	Done bool         `json:"done,omitzero"`
	// Damaged are objects of the manifest, and DamagedBeside those of the other one.
	Damaged       []Damage       `json:"damaged,omitzero"`
	DamagedBeside []Damage       `json:"damaged_beside,omitzero"`
	Error         *objects.Error `json:"error,omitzero"`
}

// Damage is an object of a partition, as its listing names it. The entry of a manifest has no offsets.
type Damage struct {
	Entry catalog.Entry `json:"entry"`
	Why   objects.Error `json:"why"`
}

// Verdict is what the owner of an archive knows of the objects of a point.
type Verdict string

// The verdicts.
const (
	Sound   Verdict = "sound"   // all were read back, and none was found damaged since
	Unread  Verdict = "unread"  // not all were read back
	Doubted Verdict = "doubted" // an object is damaged, and the point may list it
	Damaged Verdict = "damaged"
	// Outlived: it has expired and is still listed, but its objects may be gone.
	Outlived Verdict = "expired"
)

// Proof says how much of a point was read, and what was found.
type Proof struct {
	Verdict Verdict `json:"verdict"`
	Percent int     `json:"percent"` // of its bytes
	// At is when the reading has last ended; 0: it has not.
	At kafka.Timestamp `json:"at,omitzero"`
	// Flaws counts its damaged objects, and Damage has the first of them. That of the point's own object has no topic.
	Flaws  int    `json:"flaws,omitzero"`
	Damage []Note `json:"damage,omitzero"`
}

// Reading is what the metadata says of all points of this generation.
type Reading struct {
	// Sound is the newest complete point that is sound. SoundAge is how long ago it began, and ReadAge how long ago its reading
	// ended. They are Never without one.
	Sound    string        `json:"sound,omitzero"`
	SoundAge time.Duration `json:"sound_age_ns"`
	ReadAge  time.Duration `json:"read_age_ns"`
	// Unread counts the points that wait to be read back. Percent is how much of the newest point was.
	Unread  int `json:"unread"`
	Percent int `json:"percent"`
	// Next is the one that is being read, or else the newest of them, of which NextPercent were read.
	Next        string `json:"next,omitzero"`
	NextPercent int    `json:"next_percent,omitzero"`

	// ProvenAge is the longest time for which an object that was read back may not have been read again, or Never.
	ProvenAge     time.Duration `json:"proven_age_ns"`
	ScrubInterval time.Duration `json:"scrub_interval_ns"`
	// Scrubs is the point that a scrub has come to; empty: none runs.
	Scrubs string `json:"scrubs,omitzero"`

	// DamagedPoints list one of so many Flaws, of which Damage has the first. Uncounted: there are more than the metadata names.
	DamagedPoints int    `json:"damaged_points"`
	Flaws         int    `json:"flaws"`
	Uncounted     bool   `json:"uncounted,omitzero"`
	Damage        []Note `json:"damage,omitzero"`
}

// ProvenAgeMax is the highest healthy ProvenAge: a scrub may take as long as its interval.
func (r *Reading) ProvenAgeMax() time.Duration { return 2*r.ScrubInterval + Patience }

// SoundExposure is Exposure for the newest sound point. Reading is set.
func (o Outline) SoundExposure() time.Duration {
	if o.Reading.SoundAge == Never {
		return o.Owned
	}
	return o.Reading.SoundAge
}

// SoundAgeMax is the highest healthy one: the reading back of a point may take an interval.
func (o Outline) SoundAgeMax() time.Duration { return o.AgeMax() + o.Interval }
