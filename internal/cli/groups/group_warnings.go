package groups

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/txns"
	"holdfast/internal/platform/units"
)

// blockingTxnsText formats the group's lag up to the last stable offsets, and one line for each open transaction
// that blocks read_committed consumers of the group's partitions. The result is empty if no transaction blocks
// them.
func blockingTxnsText(g lag.Group) string {
	var order []string
	places := map[string][]string{}
	for _, p := range g.Offsets {
		if !p.IsHeld() || !g.WaitsForTransactions() {
			continue
		}
		who := "a transaction that has just ended, or that nobody names (`holdfast txn list`)"
		if h := p.HeldBy; h != nil {
			who = blockingTxnText(h)
		}
		if places[who] == nil {
			order = append(order, who)
		}
		places[who] = append(places[who], partitionText(p.TopicPartition))
	}
	if len(order) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Stable lag:      %s, for readers of committed records\n", totalText(g, g.StableLag))
	for _, who := range order {
		fmt.Fprintf(&b, "Held back by:    %s: %s\n", who, display.SomeNames(places[who]))
	}
	return b.String()
}

// pendingText formats a line about the transaction with the group's oldest pending offset commit. The result is
// empty if no commit is pending.
func pendingText(g lag.Group) string {
	oldest, places := g.OldestPending()
	if oldest == nil {
		return ""
	}
	return fmt.Sprintf("Pending offsets: %s: a member that is newly assigned %s waits until it ends\n", blockingTxnText(oldest),
		partitionsText(places))
}

func blockingTxnText(h *lag.BlockingTxn) string {
	return fmt.Sprintf("transaction %s (%s) for %s, since %s", h.Name, h.State, txns.MillisOrDash(h.AgeMs),
		time.UnixMilli(h.Began).UTC().Format("2006-01-02 15:04:05 UTC"))
}

func partitionText(p lag.TopicPartition) string {
	return fmt.Sprintf("%s-%d", display.Clean(p.Topic), p.Partition)
}

func partitionsText(places []lag.TopicPartition) string {
	var names []string
	for _, p := range places {
		names = append(names, partitionText(p))
	}
	slices.Sort(names)
	return display.SomeNames(names)
}

// warnOfFailedLookups prints a warning for each detail of a group that could not be fetched. It reports whether any
// lookup failed for a reason other than missing permissions.
func (a *app) warnOfFailedLookups(gaps []lag.FailedLookup) (isPartial bool) {
	for _, g := range gaps {
		isPartial = isPartial || g.Err != nil && !lag.IsDenied(g.Err)
		switch g.What {
		case lag.LookupAssignments:
			whose := "the groups"
			if g.Group != "" {
				whose = "group " + display.Clean(g.Group)
			}
			a.Talk("warning: the assignments of %s are unknown: %s", whose, display.Detailed(g.Err, g.Message))
		case lag.LookupMissed:
			a.Talk("warning: what group %s has missed is unknown: %v", display.Clean(g.Group), g.Err)
		case lag.LookupSettings:
			a.Talk("warning: the settings of group %s are unknown: %v", display.Clean(g.Group), g.Err)
		case lag.LookupOpenTxns:
			a.Talk("warning: the open transactions are unknown: %v", g.Err)
		case lag.LookupPendingOffsets:
			a.Talk("warning: an open transaction has pending offsets, and it is unknown which: %v", g.Err)
		case lag.LookupPendingOwner:
			a.Talk("group %s has pending offsets for %s, of a transaction that has just ended or that no broker names to this user, who "+
				"may lack the Describe permission on the cluster", display.Clean(g.Group), partitionsText(g.Partitions))
		}
	}
	return isPartial
}

// warnOfUnknownLag prints warnings that name the groups whose lag, in records or in time, is unknown because
// partition leaders did not reply. It reports whether there are such groups.
func (a *app) warnOfUnknownLag(list []lag.Group) (isPartial bool) {
	var noLag, noAge, noRead []string
	for i := range list {
		if list[i].HasUnreadable() && !list[i].IsShare() {
			noRead = append(noRead, display.Clean(list[i].Group))
		}
		switch lags, ages := list[i].Unanswered(); {
		case lags > 0:
			noLag = append(noLag, display.Clean(list[i].Group))
		case ages > 0:
			noAge = append(noAge, display.Clean(list[i].Group))
		}
	}
	if len(noLag) > 0 {
		a.Talk("warning: the lag of %d of %s is unknown, as leaders have not told where partitions end: %s",
			len(noLag), units.Plural(len(list), "group"), display.SomeNames(noLag))
	}
	if len(noAge) > 0 {
		a.Talk("warning: BEHIND of %d of %s is unknown, as leaders have not sent their next records in time: %s",
			len(noAge), units.Plural(len(list), "group"), display.SomeNames(noAge))
	}
	if len(noRead) > 0 {
		a.Talk("warning: you lack Read on a topic of %s, so it was not checked whether consumers are behind there",
			display.SomeNames(noRead))
	}
	return len(noLag)+len(noAge) > 0
}
