// Package shares asks what the requests about consumer groups do not tell of share groups. To those, a share group is one
// that does not exist, so whoever has found nothing asks here next.
package shares

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Type is the type of a share group, and its protocol type.
const Type = "share"

var errNoAnswer = errors.New("its coordinator has not answered")

// IsUnsupported reports the error of a cluster without share groups. The client does not export the one for a request
// that a broker does not know.
func IsUnsupported(err error) bool {
	return errors.Is(err, kerr.UnsupportedVersion) || err != nil && strings.Contains(err.Error(), "broker is too old")
}

// IsAbsent reports an error which says that there is no share group of the name.
func IsAbsent(err error) bool { return errors.Is(err, kerr.GroupIDNotFound) || IsUnsupported(err) }

// Describe asks the coordinator of one group.
func Describe(ctx context.Context, adm *kadm.Client, name string) (kadm.DescribedShareGroup, error) {
	found, err := adm.DescribeShareGroups(ctx, name)
	g, answered := found[name]
	if !answered {
		return g, cmp.Or(err, errNoAnswer)
	}
	return g, g.Err
}

// Offsets has an entry for each name, with the start offset -1 where it has not begun. One that is no share group has none.
func Offsets(ctx context.Context, adm *kadm.Client, names ...string) kadm.DescribedShareGroupsOffsets {
	all := kadm.DescribedShareGroupsOffsets{}
	if len(names) == 0 {
		return all // to the client, none are all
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

// Committed gives start offsets the form of committed ones: both are where a group goes on.
func Committed(starts kadm.ShareOffsets) kadm.OffsetResponses {
	all := kadm.OffsetResponses{}
	starts.Each(func(o kadm.ShareOffset) {
		if o.StartOffset >= 0 || o.Err != nil {
			all.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.StartOffset}, Err: o.Err})
		}
	})
	return all
}
