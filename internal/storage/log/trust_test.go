package log

import (
	"math/rand/v2"
	"testing"
	"time"
)

// The model keeps an expiry time for each byte. The real structure may stop treating a byte as verified earlier
// than the model, but never later.
func TestTrust_NeverOutlastsItsReason(t *testing.T) {
	const size = 200
	dice := rand.New(rand.NewPCG(1, 2))
	var (
		x     trust
		until [size]time.Duration
		now   time.Duration
	)
	for range 20_000 {
		now += time.Duration(dice.Int64N(int64(trustFor / 100)))
		from := dice.Int64N(size)
		to, end := min(size, from+1+dice.Int64N(10)), now+trustFor
		switch revocations := x.revocations(); dice.IntN(4) {
		case 0:
			x.noteWritten(from, to, now)
		case 1:
			x.noteVerified(from, to, now, revocations)
		default:
			x.revoke(from, to)
			x.noteVerified(from, to, now, revocations) // a verification that began before the revocation
			end = 0
		}
		for at := from; at < to; at++ {
			until[at] = end
		}
		if len(x.list) > trustedMax {
			t.Fatalf("%d stretches", len(x.list))
		}
		if first, after, _ := x.unverified(from, to, now); end > 0 && first < after {
			t.Fatalf("[%d, %d) is doubted at once: %v", from, to, x.list)
		}
		from = dice.Int64N(size)
		to = min(size, from+30)
		first, after, _ := x.unverified(from, to, now)
		for at := from; at < to; at++ {
			if (at < first || at >= after) && until[at] <= now {
				t.Fatalf("byte %d is trusted at %v: %v", at, now, x.list)
			}
		}
	}
}
