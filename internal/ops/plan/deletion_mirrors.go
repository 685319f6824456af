package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

// MirrorOffsets names the groups that have committed offsets in the mirrors of one link. The source cluster may lack
// those offsets, and they are deleted with the mirrors.
type MirrorOffsets struct {
	Link   string
	Topics []string
	Groups []string // Groups is empty if the groups could not be listed.
}

// String says which groups have offsets in which mirrors.
func (m MirrorOffsets) String() string {
	if len(m.Groups) == 0 {
		return "groups may have offsets in " + display.SomeNames(m.Topics)
	}
	return fmt.Sprintf("these groups have offsets in %s: %s", display.SomeNames(m.Topics), display.Clean(display.SomeNames(m.Groups)))
}

// Command returns the command that shows the offsets that the source needs.
func (m MirrorOffsets) Command() shell.Command { return shell.Holdfast("mirror offsets", m.Link) }

// findMirrors sets Mirrors and Refusal, once Undo is set. If the mirrors cannot be listed, nothing is refused.
func (d *Deletion) findMirrors(ctx context.Context, may clusterPermissions) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	all, err := ops.Mirrors(ctx, d.conn, "")
	if err != nil && !errors.Is(err, ops.ErrNoSuchReport) {
		d.addUncheckedMirrors(err)
	}
	for _, l := range all.Links {
		m := MirrorOffsets{Link: l.Name}
		for _, t := range l.Topics {
			if t.Phase == "mirror" && slices.ContainsFunc(d.Topics, func(x TopicDeletion) bool { return x.Topic == t.Name }) {
				m.Topics = append(m.Topics, t.Name)
			}
		}
		if len(m.Topics) == 0 {
			continue
		}
		if isListed := !may.lacks(kadm.OpAlter) && m.listGroups(ctx, d.conn) == nil; !isListed || len(m.Groups) > 0 {
			d.Mirrors = append(d.Mirrors, m)
		}
	}
	if len(d.Mirrors) > 0 && !d.Undo.IsKept() && !d.now {
		d.Refusal = failure.WithFix(fmt.Errorf("the deletion of a mirror would be final, and %s", d.Mirrors[0]),
			"Nothing was deleted. Save those that the source or a new copy needs with `%s`, and then add --now.", d.Mirrors[0].Command())
	}
}

func (m *MirrorOffsets) listGroups(ctx context.Context, conn *ops.Conn) error {
	answer, err := ops.CallLink(ctx, conn, mirrorcall.Call{Kind: mirrorcall.GetGroupOffsets, Link: m.Link, Topics: m.Topics})
	if err != nil {
		return err
	}
	for _, p := range answer.GroupOffsets {
		m.Groups = append(m.Groups, p.Group)
	}
	m.Groups = slices.Compact(m.Groups)
	return nil
}

func (d *Deletion) addUncheckedMirrors(why error) {
	d.Unchecked = append(d.Unchecked, fmt.Sprintf("whether this deletes a mirror (%v)", why))
}
