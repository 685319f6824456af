package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// The bounds of the settings of single groups.
const (
	GroupsWithSettingsMax = 10_000 // of the cluster
	GroupNameBytesMax     = 1_000  // of a group that has settings
)

// groupSettings decides on the groups of one AlterConfigs.
type groupSettings struct {
	d     *decision
	count int // groups that have settings after the records so far
}

func (g *groupSettings) alter(r ResourceChange, replace bool) *Error {
	if err := g.d.needLevel(meta.LevelTransactions, "a setting of a single group"); err != nil {
		return err
	}
	if n := len(r.Resource.Name); n == 0 || n > GroupNameBytesMax {
		return refuse(kafka.ErrInvalidRequest, "the name of a group with settings has 1 to %d bytes, not %d", GroupNameBytesMax, n)
	}
	before := g.d.image.Config(r.Resource)
	asked, refusal := g.d.changed(r, before, replace)
	if refusal != nil {
		return refusal
	}
	after, err := g.d.settings().ResolveGroup(before, asked)
	if err != nil {
		return refusedSetting(err)
	}
	switch had, has := len(before) > 0, len(after) > 0; {
	case has && !had && g.count >= GroupsWithSettingsMax:
		return refuse(kafka.ErrPolicyViolation, "%d groups have settings of their own, and no more may: remove those of groups that "+
			"are gone (`holdfast group config get`), or change the brokers' default", g.count)
	case has && !had:
		g.count++
	case had && !has:
		g.count--
	}
	g.d.emitDifference(r.Resource, before, after)
	return nil
}
