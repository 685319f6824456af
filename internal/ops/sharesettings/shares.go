// Package sharesettings fetches the description, start offsets and settings of share groups, for the command line,
// the web console and the other ops packages. The consumer group APIs report a share group as nonexistent, so
// callers that find no consumer group try this package next.
package sharesettings

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Type is the group type and the protocol type of a share group.
const Type = "share"

var errNoAnswer = errors.New("its coordinator has not answered")

// IsUnsupported reports whether err means that the cluster does not support share groups. It also matches an error
// text, because the client does not export its error for a request that the broker does not know.
func IsUnsupported(err error) bool {
	return errors.Is(err, kerr.UnsupportedVersion) || err != nil && strings.Contains(err.Error(), "broker is too old")
}

// IsAbsent reports whether err means that no share group with the requested name exists.
func IsAbsent(err error) bool { return errors.Is(err, kerr.GroupIDNotFound) || IsUnsupported(err) }

// Describe returns the description of one share group from its coordinator.
func Describe(ctx context.Context, adm *kadm.Client, name string) (kadm.DescribedShareGroup, error) {
	found, err := adm.DescribeShareGroups(ctx, name)
	g, answered := found[name]
	if !answered {
		return g, cmp.Or(err, errNoAnswer)
	}
	return g, g.Err
}

// Offsets fetches the start offsets of share groups, and returns an entry for each name. The start offset is -1 in
// a partition without a share state. The entry of a name that is not a share group has no offsets and no error.
func Offsets(ctx context.Context, adm *kadm.Client, names ...string) kadm.DescribedShareGroupsOffsets {
	all := kadm.DescribedShareGroupsOffsets{}
	if len(names) == 0 {
		return all // The client would treat an empty list as all groups.
	}
	found, err := adm.DescribeShareGroupOffsets(ctx, names...)
	for _, name := range names {
		g, answered := found[name]
		if !answered {
			g.Err = cmp.Or(err, errNoAnswer)
		}
		if IsAbsent(g.Err) {
			g.Err = nil
		}
		all[name] = g
	}
	return all
}

// Committed converts the start offsets of a share group to the type of committed offsets, since both say where a
// group continues.
func Committed(starts kadm.ShareOffsets) kadm.OffsetResponses {
	all := kadm.OffsetResponses{}
	starts.Each(func(o kadm.ShareOffset) {
		if o.StartOffset >= 0 || o.Err != nil {
			all.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.StartOffset}, Err: o.Err})
		}
	})
	return all
}
