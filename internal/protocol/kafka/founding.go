package kafka

import (
	"fmt"
	"strconv"
	"strings"
)

// Founding says how often a cluster was founded anew from what had survived, and by
// which decision: a number, and random bits that tell two decisions apart. Zero is a
// cluster that never was. It keeps the directories of before out.
//
// What only grows goes on far above whatever the lost brokers may have reached: each
// founding begins offsets of metadata, leader epochs, generations of groups and producer
// ids at a bound of its own.
type Founding uint64

const (
	foundingBits = 48
	// FoundingsMax is how often a cluster can be founded anew: leader epochs have 31 bits.
	FoundingsMax = 1<<(31-epochBits) - 1

	epochBits      = 24
	producerIDBits = 40
	metadataBits   = 40
)

// Next is the founding after f; random tells it from others after f.
func (f Founding) Next(random uint64) Founding {
	return Founding(uint64(f.Number()+1)<<foundingBits | random&(1<<foundingBits-1))
}

// Number is how often the cluster was founded anew.
func (f Founding) Number() int { return int(f >> foundingBits) }

// FirstMetadataOffset is where the metadata log goes on.
func (f Founding) FirstMetadataOffset() Offset { return Offset(f.Number()) << metadataBits }

// FirstLeaderEpoch is below every leader epoch of this founding.
func (f Founding) FirstLeaderEpoch() LeaderEpoch { return LeaderEpoch(f.Number()) << epochBits }

// FirstProducerID is below every producer id that is handed out in this founding.
func (f Founding) FirstProducerID() ProducerID { return ProducerID(f.Number()) << producerIDBits }

// FoundingFloor is where the founding begins that a leader epoch belongs to. Generations
// of groups are above it, so that none of before comes again.
func (e LeaderEpoch) FoundingFloor() int32 { return max(0, int32(e)) >> epochBits << epochBits }

// String is the number and the random bits, 1-0123456789ab, or 0.
func (f Founding) String() string {
	if f == 0 {
		return "0"
	}
	return fmt.Sprintf("%d-%012x", f.Number(), uint64(f)&(1<<foundingBits-1))
}

// ParseFounding reads what String writes.
func ParseFounding(s string) (Founding, error) {
	if s == "0" {
		return 0, nil
	}
	number, random, ok := strings.Cut(s, "-")
	n, err1 := strconv.ParseUint(number, 10, 16)
	r, err2 := strconv.ParseUint(random, 16, foundingBits)
	f := Founding(n<<foundingBits | r)
	if !ok || err1 != nil || err2 != nil || n == 0 || n > FoundingsMax || f.String() != s {
		return 0, fmt.Errorf("founding %.40q: want a number and twelve hexadecimal digits, such as 1-0123456789ab", s)
	}
	return f, nil
}
