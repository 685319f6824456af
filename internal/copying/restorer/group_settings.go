package restorer

import (
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/catalog"
)

// listGroupSettings returns the commands that give groups each setting that they lack here. A queue without its settings would
// skip its backlog, or give jobs up. It relies on the records of one group following each other.
func (p *planning) listGroupSettings(records []meta.Record) (commands []controller.Command) {
	var groups []controller.ResourceChange
	isLeftOut := p.groupsLeftOut()
	for _, record := range records {
		r, ok := record.(*meta.Config)
		if !ok || r.Resource.Type != meta.ResourceGroup || isLeftOut[r.Resource.Name] {
			continue
		}
		if _, isSet := p.image.Config(r.Resource)[r.Key]; isSet {
			continue
		}
		if len(groups) == 0 || groups[len(groups)-1].Resource != r.Resource {
			groups = append(groups, controller.ResourceChange{Resource: r.Resource})
		}
		last := &groups[len(groups)-1]
		last.Changes = append(last.Changes, controller.ConfigChange{Key: r.Key, Op: controller.ConfigSet, Value: r.Value})
	}
	p.GroupSettings = len(groups)
	for some := range slices.Chunk(groups, accessAtOnce) {
		commands = append(commands, controller.AlterConfigs{Resources: some})
	}
	return commands
}

// groupsLeftOut are those that are known to read only topics that the restore leaves out. One without offsets may read any.
func (p *planning) groupsLeftOut() map[string]bool {
	out := map[string]bool{}
	if p.call.Restore.All {
		return out
	}
	reads := p.readsRestored()
	for _, g := range p.point.Body.Groups {
		out[g.Name] = len(g.Commits) > 0 && !reads(g)
	}
	return out
}

// readsRestored returns whether a group has offsets in a topic of the restore.
func (p *planning) readsRestored() func(catalog.Group) bool {
	restored := map[catalog.TopicID]bool{}
	for _, t := range p.topics {
		restored[catalog.TopicID(t.SourceID)] = true
	}
	return func(g catalog.Group) bool {
		return slices.ContainsFunc(g.Commits, func(c catalog.Commit) bool { return restored[c.Topic] })
	}
}
