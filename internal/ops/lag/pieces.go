package lag

import (
	"context"
	"iter"
	"sync"
)

// A piece has about so many offsets and members, which take 1 KiB each while they are worked out. Nobody knows the size of
// a group beforehand, so each piece goes by the one before it.
const (
	pieceSize             = 2000
	pieceFirst, pieceMost = 8, 64 // groups
)

// Pieces is Lags for a few groups at a time. A leader that has not answered for one piece is not asked for the next ones.
func (s Source) Pieces(ctx context.Context, names []string) iter.Seq[[]Group] {
	s.silent = &sync.Map{}
	return func(yield func([]Group) bool) {
		for rest, n := names, pieceFirst; len(rest) > 0; {
			piece := s.Lags(ctx, rest[:min(n, len(rest))])
			rest = rest[len(piece):]
			size := 1
			for i := range piece {
				size += piece[i].Size()
			}
			n = min(max(pieceSize*len(piece)/size, 1), pieceMost)
			if !yield(piece) {
				return
			}
		}
	}
}

// Size is the number of offsets and members. A KiB of subscriptions, assignments or the text of commits counts as one more.
func (g *Group) Size() int {
	text := g.sent
	for i := range g.Offsets {
		text += len(g.Offsets[i].Metadata)
	}
	return len(g.Offsets) + len(g.Members) + text>>10
}

// unlessSilent asks a leader, and notes if that has used up the time.
func (s Source) unlessSilent(ctx context.Context, leader int32, ask func()) {
	if s.silent == nil {
		ask()
		return
	}
	if _, isSilent := s.silent.Load(leader); isSilent {
		return
	}
	if ask(); ctx.Err() != nil {
		s.silent.Store(leader, true)
	}
}
