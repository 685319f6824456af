package repair

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// Decision is an operator's word to go on without records.
type Decision struct {
	By     kafka.Principal
	Reason string
	// Undecided is for transactions whose markers may be among the records, where no index knows them.
	Undecided log.Outcome
}

// givingUp is a decision on its way into the ledger.
type givingUp struct {
	b     *Repairer
	id    kafka.TopicIDPartition
	level meta.FeatureLevel
	Decision
	noted log.Losses
}

// covers reports whether the offsets may be given up now.
func (g *givingUp) covers(x log.Lost) bool {
	return g.level < meta.LevelDeletion || slices.ContainsFunc(g.noted, func(n log.Lost) bool { return n.From <= x.From && x.To <= n.To })
}

// note commits the losses that the ledger does not have yet.
func (g *givingUp) note(ctx context.Context, lost log.Losses) error {
	news := slices.DeleteFunc(slices.Clone(lost), g.covers)
	if len(news) == 0 {
		return ctx.Err()
	}
	command := controller.GiveUpRecords{Broker: g.b.o.Self, Epoch: g.b.o.Epoch(), ID: g.id, Reason: g.Reason}
	for _, x := range news {
		command.Missing = append(command.Missing, controller.Span{From: x.From, To: x.To})
	}
	if _, err := g.b.o.Controller.Submit(ctx, controller.WithPrincipal(command, g.By, g.level)); err != nil {
		return fmt.Errorf("%s were not given up, because the loss ledger could not be written: %w", news, err)
	}
	g.noted = append(g.noted, news...)
	g.tellGroups(news)
	return nil
}

// tellGroups comes before a consumer can pass the offsets. A coordinator of an older version would take them for a new log start.
func (g *givingUp) tellGroups(lost log.Losses) {
	l := g.b.o.Listener
	if l == nil || g.level < meta.LevelReach || !l.Listens() {
		return
	}
	for _, x := range lost {
		l.Removed(partition.Removal{ID: g.id, From: x.From, To: x.To, IsLoss: true})
	}
}

// tellNewStart follows a salvage. If that has raised the log start, consumers cannot read across the first loss. In doubt it has.
func (g *givingUp) tellNewStart(dir string, first log.Lost) {
	if start, err := g.b.o.Dir.StoredStart(dir, g.id.Partition); err != nil || start >= first.To {
		g.tellGroups(log.Losses{{From: first.To, To: first.To}})
	}
}
