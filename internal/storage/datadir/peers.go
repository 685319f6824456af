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

// PeersName is the name of the file that records which processes of other brokers were running alongside this
// broker's last process.
const PeersName = "holdfast.peers"

const peersMax = 1 << 20 // the maximum number of bytes read; each broker takes 30

// Peers maps each other broker to its incarnation id, which identifies one run of that broker's process.
type Peers map[kafka.BrokerID]kafka.UUID

func (p Peers) encode() []byte {
	b := []byte("version=1\n")
	for _, id := range slices.Sorted(maps.Keys(p)) {
		b = fmt.Appendf(b, "%d %s\n", id, p[id])
	}
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

// decodePeers parses the peers file. It returns nil if the file is damaged.
func decodePeers(b []byte) Peers {
	p := Peers{}
	for line := range strings.Lines(string(b)) {
		var (
			id   kafka.BrokerID
			text string
		)
		if _, err := fmt.Sscanf(line, "%d %s", &id, &text); err == nil {
			p[id], _ = kafka.ParseUUID(text) // the comparison below detects an invalid id
		}
	}
	if !bytes.Equal(b, p.encode()) {
		return nil
	}
	return p
}

// Peers returns the brokers that NotePeers stored last. A missing or damaged file yields no brokers, so no peer can
// then confirm that a local replica is complete.
func (r Runs) Peers() (Peers, error) {
	b, _, err := r.read(PeersName, peersMax)
	return decodePeers(b), err
}

// NotePeers durably replaces the peers file.
func (r Runs) NotePeers(p Peers) error {
	if err := r.d.Err(); err != nil {
		return err
	}
	return vfs.WriteFile(r.d.o.Env.FS, path.Join(r.d.o.Dir, PeersName), p.encode())
}
