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

// ScrubName is the file that lets a scrub go on after a restart.
const ScrubName = "holdfast.scrub"

const (
	// ScrubSpotsMax is how many places of rot a ScrubMark has at most.
	ScrubSpotsMax = 1000
	scrubMarkMax  = 1 << 20 // bytes that are read
)

// ScrubStage is how a pass over all closed segments stands. The values are stored.
type ScrubStage int

// The stages.
const (
	ScrubRests  ScrubStage = 0
	ScrubReads  ScrubStage = 1
	ScrubMissed ScrubStage = 2 // it reads, and has had to leave something out
)

// ScrubSpot is a place among the logs of a directory.
type ScrubSpot struct {
	kafka.TopicPartition
	log.ScrubPlace
}

// ScrubMark is how far the scrub has come. The zero value is that of a directory that knows of none.
type ScrubMark struct {
	Stage ScrubStage
	// Began is when the last pass did, and Proven when the last one did that has ended and left nothing out; 0: there was none.
	Began, Proven kafka.Timestamp
	At            ScrubSpot
	// Rot is where rot was found that is not mended. A start looks there first: it would otherwise be unknown until the next pass.
	// These have the id of the topic in the place of its name.
	Rot []ScrubSpot
}

const (
	scrubHead = "version=1\nstage=%d\nbegan=%d\nproven=%d\n"
	scrubSpot = "%q %d %d %d\n"
)

func (m ScrubMark) encode() []byte {
	b := fmt.Appendf(nil, scrubHead, m.Stage, m.Began, m.Proven)
	for _, s := range append([]ScrubSpot{m.At}, m.Rot...) {
		b = fmt.Appendf(b, scrubSpot, s.Topic, s.Partition, s.Segment, s.Block)
	}
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

// decodeScrubMark returns the zero value for a damaged file.
func decodeScrubMark(b []byte) (m ScrubMark) {
	_, _ = fmt.Sscanf(string(b), scrubHead, &m.Stage, &m.Began, &m.Proven) // the comparison below finds what is wrong
	var spots []ScrubSpot
	for line := range strings.Lines(string(b)) {
		var s ScrubSpot
		_, err := fmt.Sscanf(line, scrubSpot, &s.Topic, &s.Partition, &s.Segment, &s.Block)
		if err == nil && s.Partition >= 0 && s.Block >= 0 {
			spots = append(spots, s)
		}
	}
	if len(spots) == 0 || m.Stage < ScrubRests || m.Stage > ScrubMissed {
		return ScrubMark{}
	}
	if m.At, m.Rot = spots[0], spots[1:]; !bytes.Equal(b, m.encode()) {
		return ScrubMark{}
	}
	return m
}

// Equal reports whether two marks say the same.
func (m ScrubMark) Equal(other ScrubMark) bool { return bytes.Equal(m.encode(), other.encode()) }

// Scrub is what NoteScrub stored last. After a missing or damaged file nothing counts as checked.
func (r Runs) Scrub() (ScrubMark, error) {
	b, _, err := r.read(ScrubName, scrubMarkMax)
	return decodeScrubMark(b), err
}

// NoteScrub replaces the file, durably.
func (r Runs) NoteScrub(m ScrubMark) error {
	if err := r.d.Err(); err != nil {
		return err
	}
	return vfs.WriteFile(r.d.o.Env.FS, path.Join(r.d.o.Dir, ScrubName), m.encode())
}
