package fetcher

import (
	"testing"

	"pgregory.net/rapid"
)

// The bytes requested from all leaders together must stay within the budget, whichever fetch sessions are busy and
// in whatever order responses arrive.
func TestBudget_BoundsAllLeadersTogether(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := budget{total: budgetDefault}
		leaders := rapid.IntRange(1, 200).Draw(t, "leaders")
		b.setSessionCount(leaders)
		loans, asked := make([]loan, leaders), make([]int, leaders)
		for range 500 {
			i := rapid.IntRange(0, leaders-1).Draw(t, "leader")
			asked[i] = b.renew(&loans[i], asked[i]*rapid.IntRange(0, 1).Draw(t, "full"), responseBytesDefault)
			sum := leaders * b.baseShare() // bytes needed in addition to the fetch sessions
			for _, n := range asked {
				sum += n
			}
			if sum > budgetDefault || asked[i] < min(b.baseShare(), responseBytesDefault) {
				t.Fatalf("%d bytes are asked for in all, and %d of leader %d", sum, asked[i], i)
			}
		}
	})
}

func TestBudget_IdleLeadersHoldNoLoan(t *testing.T) {
	b := budget{total: budgetDefault}
	b.setSessionCount(99)
	loans := make([]loan, 99)
	for _, answered := range []int{responseBytesDefault, 0} {
		for i := range loans {
			b.renew(&loans[i], answered, responseBytesDefault)
		}
	}
	if got := b.renew(&loans[0], 1<<20, responseBytesDefault); got != responseBytesDefault {
		t.Errorf("the only busy leader is asked for %d bytes", got)
	}
}
