package lag

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
)

// FindRefused sets Refused to what the coordinators cannot know: the consumers that other brokers refuse, or that never
// become members. Call it after FindHistory. It asks all brokers, and needs Describe on the cluster.
func (s Source) FindRefused(ctx context.Context, list []Group) {
	if !slices.ContainsFunc(list, func(g Group) bool { return g.maySeeRefusals }) {
		return
	}
	r, err := ops.RefusedClients(ctx, s.Conn)
	for i := range list {
		g := &list[i]
		switch {
		case err != nil:
			g.refusalsUnknown = "The brokers have not reported which clients they refuse: " + display.Clean(err.Error()) + "."
		case len(r.Unknown) > 0:
			g.refusalsUnknown = fmt.Sprintf("The brokers %v have not reported which clients they refuse.", r.Unknown)
		}
		g.applyRefusals(r.Refusals)
	}
}

// applyRefusals keeps the refusals that concern the group, with the users in turn.
func (g *Group) applyRefusals(all []drop.Refusal) {
	for _, r := range all {
		var concerns bool
		switch {
		case r.IsTooOld():
			// Another application on the same host may have the same client id, which shows in offsets that move.
			concerns = r.Request == "Fetch" && g.hasMember(r) &&
				!g.has(func(p PartitionLag) bool { return isSender(r, p.Client, p.Host) && p.isMoving() })
		case r.Group != "":
			concerns = r.Group == g.Group
		default: // The coordinator tests the topics of the members itself.
			concerns = slices.Contains(r.LookedUp, g.Group) && !g.hasMember(r)
		}
		if concerns {
			r.LookedUp = nil
			g.Refused = append(g.Refused, r)
		}
	}
	g.Refused = dropadvice.UsersInTurn(g.Refused, func(r drop.Refusal) kafka.Principal { return r.User })
	if len(g.Refused) > 0 && g.History == nil { // A share group has a history only if there is something in it.
		g.History = &clienthistory.Report{Events: []clienthistory.Event{}}
	}
}

func (g *Group) hasMember(r drop.Refusal) bool {
	return slices.ContainsFunc(g.Members, func(m Member) bool { return isSender(r, m.Client, m.Host) })
}

// isSender reports whether a refused request came from a client id and a host, as a coordinator names them.
func isSender(r drop.Refusal, clientID, host string) bool {
	return r.Host == strings.TrimPrefix(host, "/") && r.ClientID == clientID[:min(len(clientID), drop.ClientIDMax)]
}

// cannotFetch reports whether the brokers refuse the protocol version of the partition's owner.
func (g *Group) cannotFetch(p PartitionLag) bool {
	return slices.ContainsFunc(g.Refused, func(r drop.Refusal) bool { return r.IsTooOld() && isSender(r, p.Client, p.Host) })
}

// furtherRefusals returns the refusals in g.Refused of which the coordinator's history in c says nothing.
func (g *Group) furtherRefusals(c Cause) []drop.Refusal {
	return slices.DeleteFunc(slices.Clone(g.Refused), func(r drop.Refusal) bool {
		return r.Group != "" && slices.ContainsFunc(c.denials, func(d clienthistory.Restriction) bool {
			return d.IsGroupDenied && d.User == string(r.User) && isSender(r, d.ClientID, d.Host)
		})
	})
}

func refusalSentence(r drop.Refusal) string {
	x := dropadvice.ExplainRefusal(r)
	text := "The brokers refuse " + x.Who + ": " + x.Why + " (" + x.When + ")."
	switch {
	case r.IsTooOld():
		text += " A member has that client id and host."
	case r.Topic != "":
		text += " That user, client id and host have also looked up this group's coordinator."
	}
	return text
}

// observeRefusals adds the refusals that the brokers have reported. The first one gives the summary, if there is none yet.
func (x *Explanation) observeRefusals(all []drop.Refusal) {
	if len(all) > 0 && x.Summary == "" {
		x.Summary, x.Remedy = "The ACLs refuse a client that asks for this group", ""
		if all[0].IsTooOld() {
			x.Summary = "A consumer cannot fetch, because its protocol version is too old"
		}
	}
	for _, r := range all[:min(len(all), evidenceShown)] {
		x.observe("%s", refusalSentence(r))
		if fix := dropadvice.ExplainRefusal(r).Fix + "."; !strings.Contains(x.Remedy, fix) && (r.IsTooOld() || !x.suggestsACLs()) {
			x.Remedy = strings.TrimSpace(x.Remedy + " " + fix)
		}
		if !r.IsTooOld() {
			x.suggestACLs()
		}
	}
	if more := len(all) - evidenceShown; more > 0 {
		x.observe("-O json lists %d more under refused_clients.", more)
	}
}

func (x *Explanation) suggestsACLs() bool {
	return slices.Contains(x.Commands, shell.Holdfast("acl list").String())
}

func (x *Explanation) suggestACLs() {
	if !x.suggestsACLs() {
		x.suggest(shell.Holdfast("acl list"))
	}
}
