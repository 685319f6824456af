package restorer

import (
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
)

// listGroupSettings returns the commands that give groups each setting that they lack here. A queue without its settings would
// skip its backlog, or give jobs up, and a point does not tell which topics a group is going to read. The records of one group
// follow each other.
func (p *planning) listGroupSettings(records []meta.Record) (commands []controller.Command) {
	var groups []controller.ResourceChange
	for _, record := range records {
		r, ok := record.(*meta.Config)
		if !ok || r.Resource.Type != meta.ResourceGroup {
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
