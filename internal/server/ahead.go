package server

import "holdfast/internal/api"

// aheadBytes is the piece in which what is not in memory is asked of the disk. A connection has two
// of them under way, however large its reply is: a sync waits behind all reads that came before it.
const aheadBytes = 256 << 10

// inPieces has send get a cold range piece by piece, while the disk reads the next one. Behind the
// last piece that is the beginning of the reader's next fetch.
func inPieces(send func(api.FilePart) error) func(api.FilePart) error {
	return func(p api.FilePart) error {
		if !p.Cold {
			return send(p)
		}
		p.Source.ReadAhead(p.Position, aheadBytes)
		for end := p.Position + p.Length; p.Position < end; p.Position += p.Length {
			p.Length = min(aheadBytes, end-p.Position)
			p.Source.ReadAhead(p.Position+aheadBytes, p.Length)
			if err := send(p); err != nil {
				return err
			}
		}
		return nil
	}
}
