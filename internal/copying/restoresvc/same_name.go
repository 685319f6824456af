package restoresvc

import (
	"context"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// sameNameWarningsMax is how many topics with the same name as a planned topic get a warning of their own. A topic
// that tests recreate every night has many such predecessors.
const sameNameWarningsMax = 10

// warnOfSameName warns, in a dry run, of other backed-up topics that had the name of a planned topic. The latest
// topic of a name is often an empty one that a client created after a deletion. In restore points from earlier
// releases, this is also the only hint of a partial copy.
func (p *restorePlanner) warnOfSameName(ctx context.Context) {
	if !p.call.DryRun || len(p.Topics) == 0 {
		return
	}
	names, planned := map[string]bool{}, map[archive.TopicID]bool{}
	for _, t := range p.Topics {
		names[t.Name], planned[t.ID] = true, true
	}
	for i := range p.point.Body.Topics {
		switch t := &p.point.Body.Topics[i]; {
		case !names[t.Name] || planned[t.ID] || t.Excluded || t.Offsets() == 0:
		case t.Deleted:
			p.addSameName(archivestore.FoundTopicOf(t, p.Point), "a deleted topic")
		default:
			p.addSameName(archivestore.FoundTopicOf(t, p.Point), "a later topic")
		}
	}
	others, err := p.point.SameNameTopics(ctx, p.s.o.Clock, names)
	for _, t := range others.Topics {
		p.addSameName(t, "another topic")
	}
	if len(p.SameName) > sameNameWarningsMax {
		p.warn("still more topics have had these names; -O json lists up to %d", archivecall.ItemsMax)
	}
	if len(p.SameName) > 0 && !p.skipsGroups() { // A point does not say which release has made it.
		p.warn("if Holdfast 0.6.0 or earlier made this point, a group that read an earlier topic of the same name may have no offset " +
			"here. It then begins by auto.offset.reset, and may skip the records. Before it starts, run " +
			"`holdfast group seek GROUP --topic TOPIC --to start`")
	}
	if err != nil || others.Partial { // Only warn, because the restore does not need the other points.
		p.warn("not all other points could be searched for other topics of the same name; `holdfast archive list --time TIME` " +
			"shows the topics of one")
	}
}

func (p *restorePlanner) addSameName(t archivecall.FoundTopic, what string) {
	if len(p.SameName) < sameNameWarningsMax {
		p.warn("the name %s has meant several topics. Point %s of %s has %s of that name with %s; to take that one, use "+
			"--topic %[1]s --id=%[6]s --point %[2]s",
			t.Name, t.Point, timeText(t.Finished), what, units.Plural(t.Offsets, "offset"), kafka.TopicID(t.ID))
	}
	if len(p.SameName) < archivecall.ItemsMax {
		p.SameName = append(p.SameName, t)
	}
}
