package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/position"
	"holdfast/internal/cli/transactions"
)

// pendingOffset is one that an open transaction has sent. A member that is given its partition waits until that has ended.
type pendingOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	By        holder `json:"transaction"` // with the age of the offset
}

// findPending adds the pending offsets, the oldest first. The brokers' reports are fetched only if a group has any.
func (a *app) findPending(ctx context.Context, adm *kadm.Client, list []describedGroup) {
	ctx, cancel := context.WithTimeout(ctx, 2*position.OffsetsMax)
	defer cancel()
	var names []string
	for _, g := range list {
		names = append(names, g.Group)
	}
	unstable := map[string][]string{} // partitions by group
	for _, g := range adm.FetchManyOffsets(kadm.RequireStable(ctx), names...) {
		g.Fetched.Each(func(o kadm.OffsetResponse) {
			if errors.Is(o.Err, kerr.UnstableOffsetCommit) {
				unstable[g.Group] = append(unstable[g.Group], fmt.Sprintf("%s-%d", command.Clean(o.Topic), o.Partition))
			}
		})
	}
	if len(unstable) == 0 {
		return
	}
	found, err := transactions.Survey(ctx, a.App, adm)
	if err != nil {
		a.Talk("warning: an open transaction has pending offsets, and it is unknown which: %v", err)
		return
	}
	for _, p := range found.Pending {
		i := slices.Index(names, p.Group)
		t := slices.IndexFunc(found.List, func(t *transactions.Transaction) bool { return t.Producer == int64(p.Producer) })
		if i < 0 || t < 0 { // it has ended meanwhile
			continue
		}
		by := holder{ID: found.List[t].ID, Producer: int64(p.Producer), State: found.List[t].State, name: found.List[t].Name(),
			Began: a.Streams.Clock.Now().UnixMilli() - p.AgeMs, AgeMs: p.AgeMs}
		list[i].Pending = append(list[i].Pending,
			pendingOffset{Topic: p.Topic, Partition: int32(p.Partition), Offset: int64(p.Offset), By: by})
	}
	for _, g := range list {
		if places := unstable[g.Group]; len(places) > 0 && len(g.Pending) == 0 {
			slices.Sort(places)
			a.Talk("group %s has pending offsets for %s, of a transaction that has just ended or that no broker names to this user, "+
				"who may lack the right Describe on the cluster", command.Clean(g.Group), command.SomeNames(places))
		}
	}
}

// pendingText names the transaction with the oldest pending offset. A busy group always has some young ones.
func (g *describedGroup) pendingText() string {
	if len(g.Pending) == 0 {
		return ""
	}
	oldest := g.Pending[0].By
	var places []string
	for _, p := range g.Pending {
		if p.By.Producer == oldest.Producer {
			places = append(places, fmt.Sprintf("%s-%d", command.Clean(p.Topic), p.Partition))
		}
	}
	slices.Sort(places)
	return fmt.Sprintf("Pending offsets: transaction %s (%s) for %s, since %s: members that begin with %s wait for its end\n",
		oldest.name, oldest.State, transactions.Spell(oldest.AgeMs), time.UnixMilli(oldest.Began).UTC().Format("2006-01-02 15:04:05 UTC"),
		command.SomeNames(places))
}
