package restorer

import (
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
)

// lackedGroupSettings are those of the point that groups have no value for here. A queue without its settings would skip its
// backlog, or give jobs up. The records of one group follow each other.
func (p *planning) lackedGroupSettings(records []meta.Record) (groups []controller.ResourceChange) {
	for _, record := range records {
		r, ok := record.(*meta.Config)
		if !ok || r.Resource.Type != meta.ResourceGroup || r.Value == nil {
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
	return groups
}

// listGroupSettings returns the commands that set them for all groups: a point does not tell which topics a group will read next.
func (p *planning) listGroupSettings(records []meta.Record) (commands []controller.Command) {
	groups := p.lackedGroupSettings(records)
	p.GroupSettings = len(groups)
	for some := range slices.Chunk(groups, accessAtOnce) {
		commands = append(commands, controller.AlterConfigs{Resources: some})
	}
	return commands
}

// warnOfGroupSettings is for the cluster that made the point. Somebody has removed these settings there since, perhaps on purpose.
func (p *planning) warnOfGroupSettings(records []meta.Record) {
	for _, g := range p.lackedGroupSettings(records) {
		command := shell.Holdfast("group config set", g.Resource.Name)
		for _, c := range g.Changes {
			command = command.With(c.Key + "=" + *c.Value)
		}
		p.warn("group %.300q had settings that it lacks now, and that this restore does not set: `%s`", g.Resource.Name, command)
	}
}
