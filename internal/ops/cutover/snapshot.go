package cutover

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

// sourceSnapshot is the source's state of some topics and of all groups, read at about one time.
type sourceSnapshot struct {
	cluster      mirrorsource.Cluster
	settings     map[string]map[string]string
	groups       []mirrorsource.Group
	doubts       groupDoubts
	starts, ends mirrorsource.Offsets
	inputs       mirrorsource.Offsets // end offsets of the topics that stay mirrors, which keep growing
	at           time.Time            // when the last reply arrived
}

// snapshotSource reads the source's state by topic name, and reads the topic ids last. The ids then show whether
// the earlier replies were about the topics that were copied.
func (l Link) snapshotSource(ctx context.Context, topics []string, inputs ...string) (s sourceSnapshot, err error) {
	if s.settings, err = l.settings(ctx, topics); err != nil {
		return s, err
	}
	if s.starts, err = l.offsets(ctx, topics, mirrorsource.Start); err != nil {
		return s, err
	}
	if s.groups, s.doubts, err = l.listGroups(ctx, nil); err != nil {
		return s, err
	}
	if s.ends, err = l.offsets(ctx, slices.Concat(topics, inputs), mirrorsource.End); err != nil {
		return s, err
	}
	s.inputs = mirrorsource.Offsets{}
	for _, name := range inputs {
		s.inputs[name] = s.ends[name]
		delete(s.ends, name)
	}
	s.cluster, err = l.cluster(ctx)
	s.at = l.Conn.Clock.Now()
	return s, err
}

// group returns the named source group, or the zero value if the source has no such group.
func (s sourceSnapshot) group(name string) mirrorsource.Group {
	if i, found := slices.BinarySearchFunc(s.groups, mirrorsource.Group{Name: name}, byName); found {
		return s.groups[i]
	}
	return mirrorsource.Group{}
}

func (l Link) cluster(ctx context.Context) (mirrorsource.Cluster, error) {
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetTopics})
	return a.Cluster, err
}

func (l Link) settings(ctx context.Context, topics []string) (map[string]map[string]string, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetSettings, Topics: topics})
	return a.Settings, err
}

func (l Link) offsets(ctx context.Context, topics []string, mark mirrorsource.OffsetKind) (mirrorsource.Offsets, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetOffsets, Topics: topics, Mark: mark})
	return a.Offsets, err
}

// groupTries is the number of attempts to read a group's offsets. A group that commits in transactions has stable
// offsets only between two transactions.
const groupTries = 10

// groups returns the named groups of the source, or all groups if names is empty, sorted by name.
func (l Link) groups(ctx context.Context, names []string) ([]mirrorsource.Group, error) {
	all, doubts, err := l.listGroups(ctx, names)
	if doubts.unchecked != "" && len(names) == 0 {
		l.progressf("warning: %s", UncheckedGroupsText(doubts.unchecked))
	}
	return all, err
}

// UncheckedGroupsText returns the warning for a list of the source's groups that could not be checked for the reason `why`.
func UncheckedGroupsText(why string) string {
	return "groups may be missing, because " + why + ". Check that no broker of the source is down"
}

// groupDoubts says what a list of the source's groups may lack. mirrorsource.GroupList explains the fields.
type groupDoubts struct {
	unchecked  string
	isUntagged bool
}

// listGroups is like groups, but returns why the list could not be checked instead of warning of it.
func (l Link) listGroups(ctx context.Context, names []string) (all []mirrorsource.Group, doubts groupDoubts, _ error) {
	for try := 1; ; try++ {
		a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetGroups, Groups: names})
		if err != nil {
			return nil, doubts, err
		}
		names, doubts = nil, groupDoubts{cmp.Or(doubts.unchecked, a.GroupsUnchecked), doubts.isUntagged || a.GroupsUntagged}
		for _, g := range a.Groups {
			if g.Error != nil && g.Error.Cause != mirrorsource.Forbidden && try < groupTries {
				names = append(names, g.Name)
			} else {
				all = append(all, g)
			}
		}
		if len(names) == 0 {
			slices.SortFunc(all, byName)
			return all, doubts, nil
		}
	}
}
