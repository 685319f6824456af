package datadir

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// PeersName is the file that tells a start which other processes ran beside the one before it.
const PeersName = "holdfast.peers"

const peersMax = 1 << 20 // bytes that are read; a broker takes 30

// Peers has the incarnation of each other broker.
type Peers map[kafka.BrokerID]kafka.UUID

func (p Peers) encode() []byte {
	b := []byte("version=1\n")
	for _, id := range slices.Sorted(maps.Keys(p)) {
		b = fmt.Appendf(b, "%d %s\n", id, p[id])
	}
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

// decodePeers returns none for a damaged file.
func decodePeers(b []byte) Peers {
	p := Peers{}
	for line := range strings.Lines(string(b)) {
		var (
			id   kafka.BrokerID
			text string
		)
		if _, err := fmt.Sscanf(line, "%d %s", &id, &text); err == nil {
			p[id], _ = kafka.ParseUUID(text) // the comparison below finds a wrong one
		}
	}
	if !bytes.Equal(b, p.encode()) {
		return nil
	}
	return p
}

// Peers is what NotePeers stored last. A missing or damaged file names nobody, and so nobody vouches for a replica.
func (r Runs) Peers() (Peers, error) {
	b, _, err := r.read(PeersName, peersMax)
	return decodePeers(b), err
}

// NotePeers replaces the file, durably.
func (r Runs) NotePeers(p Peers) error {
	if err := r.d.Err(); err != nil {
		return err
	}
	return vfs.WriteFile(r.d.o.Env.FS, path.Join(r.d.o.Dir, PeersName), p.encode())
}
