package datadir

import (
	"bytes"
	"fmt"
	"path"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// ScrubName is the name of the file that lets the scrub (the background checksum scan of closed segments) resume
// after a restart.
const ScrubName = "holdfast.scrub"

const (
	// ScrubSpotsMax is the maximum number of corrupt locations in a ScrubProgress.
	ScrubSpotsMax = 1000
	scrubMarkMax  = 1 << 20 // the maximum number of bytes read from the file
)

// ScrubStage is the state of a scrub pass over all closed segments. The numeric values are stored on disk.
type ScrubStage int

// The states of a scrub pass.
const (
	ScrubIdle    ScrubStage = 0
	ScrubRunning ScrubStage = 1
	ScrubMissed  ScrubStage = 2 // the pass is running, and has had to skip some data
)

// ScrubSpot is a location for the scrub: a partition, a segment and a block within the segment.
type ScrubSpot struct {
	kafka.TopicPartition
	log.ScrubPlace
}

// ScrubProgress records how far the scrub (the background checksum scan) has come. The zero value means that no
// scrub is known to have run.
type ScrubProgress struct {
	Stage ScrubStage
	// Began is the start time of the latest pass. Proven is the start time of the latest pass that completed
	// without skipping anything. Either is 0 if there was no such pass.
	Began, Proven kafka.Timestamp
	At            ScrubSpot
	// Corrupt lists the locations of corruption that is not yet repaired. After a restart the scrub checks these
	// first, because the corruption would otherwise be unknown until the next pass. These entries hold the topic id
	// in place of the topic name.
	Corrupt []ScrubSpot
}

const (
	scrubHead = "version=1\nstage=%d\nbegan=%d\nproven=%d\n"
	scrubSpot = "%q %d %d %d\n"
)

func (m ScrubProgress) encode() []byte {
	b := fmt.Appendf(nil, scrubHead, m.Stage, m.Began, m.Proven)
	for _, s := range append([]ScrubSpot{m.At}, m.Corrupt...) {
		b = fmt.Appendf(b, scrubSpot, s.Topic, s.Partition, s.Segment, s.Block)
	}
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

// decodeScrubProgress parses the scrub file. It returns the zero value if the file is damaged.
func decodeScrubProgress(b []byte) (m ScrubProgress) {
	_, _ = fmt.Sscanf(string(b), scrubHead, &m.Stage, &m.Began, &m.Proven) // the comparison below detects any parse error
	var spots []ScrubSpot
	for line := range strings.Lines(string(b)) {
		var s ScrubSpot
		_, err := fmt.Sscanf(line, scrubSpot, &s.Topic, &s.Partition, &s.Segment, &s.Block)
		if err == nil && s.Partition >= 0 && s.Block >= 0 {
			spots = append(spots, s)
		}
	}
	if len(spots) == 0 || m.Stage < ScrubIdle || m.Stage > ScrubMissed {
		return ScrubProgress{}
	}
	if m.At, m.Corrupt = spots[0], spots[1:]; !bytes.Equal(b, m.encode()) {
		return ScrubProgress{}
	}
	return m
}

// Equal reports whether two progress records have the same content.
func (m ScrubProgress) Equal(other ScrubProgress) bool {
	return bytes.Equal(m.encode(), other.encode())
}

// Scrub returns the progress that NoteScrub stored last. If the file is missing or damaged, no segment counts as
// checked.
func (r Runs) Scrub() (ScrubProgress, error) {
	b, _, err := r.read(ScrubName, scrubMarkMax)
	return decodeScrubProgress(b), err
}

// NoteScrub durably replaces the file that holds the scrub's progress.
func (r Runs) NoteScrub(m ScrubProgress) error {
	if err := r.d.Err(); err != nil {
		return err
	}
	return vfs.WriteFile(r.d.o.Env.FS, path.Join(r.d.o.Dir, ScrubName), m.encode())
}
