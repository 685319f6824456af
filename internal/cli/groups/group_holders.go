package groups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/position"
	"holdfast/internal/cli/transactions"
)

// holder is the transaction at which the readers of committed records wait.
type holder struct {
	ID       string `json:"transactional_id"` // empty: nobody knows it
	Producer int64  `json:"producer_id"`
	State    string `json:"state"`
	Began    int64  `json:"began_ms"` // since 1970
	AgeMs    int64  `json:"age_ms"`
	name     string
}

// findHolders adds the last stable offsets, and the transactions that hold them. What cannot be found out in time stays unknown.
func (a *app) findHolders(ctx context.Context, adm *kadm.Client, list []describedGroup) {
	var topics []string
	for _, g := range list {
		for _, p := range g.Offsets {
			topics = append(topics, p.Topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	slices.Sort(topics)
	short, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	stable, _ := adm.ListCommittedOffsets(short, slices.Compact(topics)...) // some may be known
	var held []*groupPosition
	for _, g := range list {
		for i := range g.Offsets {
			p := &g.Offsets[i]
			if o, ok := stable.Lookup(p.Topic, p.Partition); ok && o.Err == nil && p.End >= 0 {
				p.Stable = min(o.Offset, p.End) // it was asked later
			}
			if p.isHeld() {
				held = append(held, p)
			}
		}
	}
	if len(held) == 0 {
		return
	}
	ctx, cancel = context.WithTimeout(ctx, 2*position.OffsetsMax)
	defer cancel()
	found, err := transactions.Survey(ctx, a.App, adm)
	if err != nil {
		a.Talk("warning: the open transactions are unknown: %v", err)
		return
	}
	for _, p := range held {
		if t := found.Holder(p.Topic, p.Partition, p.Stable); t != nil {
			p.HeldBy = &holder{ID: t.ID, Producer: t.Producer, State: t.State, Began: t.Began, AgeMs: t.AgeMs, name: t.Name()}
		}
	}
}

// isHeld reports whether readers of committed records cannot come to the end.
func (p *groupPosition) isHeld() bool { return p.Stable >= 0 && p.Stable < p.End }

// sumUp counts the lags of a group, when those of its partitions are final.
func (g *describedGroup) sumUp() {
	g.Lag, g.StableLag = 0, 0
	for i := range g.Offsets {
		p := &g.Offsets[i]
		switch {
		case p.Lag <= 0:
			p.StableLag = p.Lag
		case p.Stable >= 0:
			p.StableLag = max(0, p.Stable-p.Committed)
		}
		g.Lag += max(0, p.Lag)
		g.StableLag += max(0, p.StableLag)
	}
}

// heldText has a line for each transaction that holds readers of the group's partitions back.
func (g *describedGroup) heldText() string {
	var order []string
	places := map[string][]string{}
	for _, p := range g.Offsets {
		if !p.isHeld() {
			continue
		}
		who := "a transaction that has just ended, or that nobody names (`holdfast txn list`)"
		if h := p.HeldBy; h != nil {
			who = fmt.Sprintf("transaction %s (%s) for %s, since %s", h.name, h.State, transactions.Spell(h.AgeMs),
				time.UnixMilli(h.Began).UTC().Format("2006-01-02 15:04:05 UTC"))
		}
		if places[who] == nil {
			order = append(order, who)
		}
		places[who] = append(places[who], fmt.Sprintf("%s-%d", command.Clean(p.Topic), p.Partition))
	}
	if len(order) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Stable lag:      %d record(s), for readers of committed records\n", g.StableLag)
	for _, who := range order {
		fmt.Fprintf(&b, "Held back by:    %s: %s\n", who, command.SomeNames(places[who]))
	}
	return b.String()
}
