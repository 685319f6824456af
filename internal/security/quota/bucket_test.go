package quota_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"holdfast/internal/security/quota"
	"holdfast/tests/harness/sizetest"
)

func init() { sizetest.FixRapidSeed() }

// A client that obeys the throttle time never gets more than the rate plus the burst allowance, and does not get
// much less.
func TestBucket_RateHolds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate := rapid.Float64Range(0.5, 1e9).Draw(t, "rate")
		var b quota.Bucket
		began := time.Unix(1000, 0)
		now, spent := began, 0.0
		for range rapid.IntRange(5, 50).Draw(t, "requests") {
			amount := rate * rapid.Float64Range(0, quota.Window.Seconds()).Draw(t, "seconds")
			wait := b.Spend(amount, rate, now)
			if wait < 0 || wait > quota.Window {
				t.Fatalf("a wait of %s", wait)
			}
			now, spent = now.Add(wait), spent+amount
			if most := rate * (now.Sub(began) + quota.Window).Seconds(); spent > most*1.0001+1 {
				t.Fatalf("%g in %s, at most %g", spent, now.Sub(began), most)
			}
			if wait > 0 && spent < rate*now.Sub(began).Seconds()*0.999 {
				t.Fatalf("a wait of %s after %g in %s, although %g a second are allowed", wait, spent, now.Sub(began), rate)
			}
		}
	})
}

func TestBucket_TrySpend(t *testing.T) {
	var b quota.Bucket
	now := time.Unix(1000, 0)
	if _, ok := b.TrySpend(30, 2, now); !ok { // the bucket holds only 20
		t.Fatal("the first change is refused")
	}
	for _, x := range []struct {
		after, in time.Duration
		ok        bool
	}{{0, 5 * time.Second, false}, {3 * time.Second, 2 * time.Second, false}, {5 * time.Second, 0, true}} {
		if in, ok := b.TrySpend(1, 2, now.Add(x.after)); ok != x.ok || in != x.in {
			t.Errorf("after %s: %v in %s, want %v in %s", x.after, ok, in, x.ok, x.in)
		}
	}
	if b.IsFull(2, now.Add(15*time.Second)) || !b.IsFull(2, now.Add(16*time.Second)) {
		t.Error("the bucket is full at another time")
	}
}

// Brokers exchange their usage once a second. After a few seconds, their shares must add up to the quota, or to the
// total demand if that is lower.
func TestShare_ComesToTheQuota(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const rate = 100.0
		wanted := rapid.SliceOfN(rapid.Float64Range(1, 200), 1, 6).Draw(t, "wanted")
		asked := 0.0
		for _, w := range wanted {
			asked += w
		}
		given, total := make([]quota.Use, len(wanted)), 0.0
		for range 10 {
			next := make([]quota.Use, len(wanted))
			total = 0
			for i, w := range wanted {
				var others []quota.Use
				for j, g := range given {
					if j != i && g.Consumed > 0 {
						others = append(others, g)
					}
				}
				share := quota.Share(rate, others)
				next[i] = quota.Use{Consumed: min(w, share), Throttled: w > share}
				total += next[i].Consumed
			}
			given = next
		}
		if want := min(rate, asked); total > want*1.01 || total < want*0.99 {
			t.Fatalf("%v get %+v, %.1f in all, want %.1f", wanted, given, total, want)
		}
	})
}
