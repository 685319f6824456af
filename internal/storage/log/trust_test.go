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
		switch dice.IntN(4) {
		case 0:
			x.noteWritten(from, to, now)
		case 1:
			x.finish(x.begin(from), to, now)
		default:
			v := x.begin(from)
			x.revoke(from, to)
			x.finish(v, to, now)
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
		for from < to {
			first, after, _ := x.unverified(from, to, now)
			for at := from; at < min(first, to); at++ {
				if until[at] <= now {
					t.Fatalf("byte %d is trusted at %v: %v", at, now, x.list)
				}
			}
			from = max(first, after)
		}
	}
}

func TestTrust_ARevocationCancelsOnlyTheRestOfAVerification(t *testing.T) {
	var x trust
	v := x.begin(100)
	x.revoke(0, 100)
	x.revoke(150, 160)
	x.revoke(500, 600)
	x.finish(v, 200, 0)
	if first, after, _ := x.unverified(100, 200, 0); first != 150 || after != 200 || x.running != nil {
		t.Errorf("[%d, %d) is untrusted, want [150, 200); running: %v", first, after, x.running)
	}
}

func TestTrust_ManyRefilledGapsLoseNoTrust(t *testing.T) {
	var x trust
	x.noteWritten(0, 1000, 0)
	for at := int64(5); at < 1000; at += 10 {
		x.revoke(at, at+1)
		x.finish(x.begin(at), at+1, 2*joinWithin)
	}
	if first, after, _ := x.unverified(0, 1000, 2*joinWithin); first < after {
		t.Errorf("[%d, %d) is untrusted: %v", first, after, x.list)
	}
}
