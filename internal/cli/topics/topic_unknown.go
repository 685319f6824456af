package topics

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/units"
)

// missingInfo holds one warning line for each kind of information that `topic describe` failed to fetch. It omits
// information that the user is not authorized to see, or that the brokers are too old to report.
type missingInfo []string

var errLate = errors.New("no answer in time")

// add records that `what` is unknown because of the error `why`. It does nothing if `why` is nil or an
// authorization error.
func (u *missingInfo) add(what string, why error) {
	if _, denied := errors.AsType[*kadm.AuthError](why); why == nil || denied || errors.Is(why, kerr.ClusterAuthorizationFailed) {
		return
	}
	if errors.Is(why, context.DeadlineExceeded) {
		why = errLate
	}
	*u = append(*u, fmt.Sprintf("%s are unknown: %s", what, display.Clean(why.Error())))
}

// addPartitions records for how many partitions `what` is unknown, with the first error that whyNot returns.
func (u *missingInfo) addPartitions(what string, list []DescribedTopic, whyNot func(*DescribedTopic, *describedPartition) error) {
	var first error
	lacking := 0
	for i := range list {
		for j := range list[i].Partitions {
			if why := whyNot(&list[i], &list[i].Partitions[j]); why != nil {
				first, lacking = display.CmpOr(first, why), lacking+1
			}
		}
	}
	u.add(fmt.Sprintf("%s of %d of %s", what, lacking, units.Plural(partitionsOf(list), "partition")), first)
}

// addOffsets records the partitions whose offsets or write rates are unknown. It also sets Error on each partition
// without offsets, so that no output format shows it as empty.
func (u *missingInfo) addOffsets(list []DescribedTopic, recent kadm.ListedOffsets) {
	u.addPartitions("the offsets", list, func(_ *DescribedTopic, p *describedPartition) error {
		if p.Start >= 0 && p.End >= 0 {
			return nil
		}
		if p.Error == "" {
			p.Error = "its leader has not told the offsets"
		}
		return errors.New(p.Error)
	})
	u.addPartitions("the write rates", list, func(t *DescribedTopic, p *describedPartition) error {
		since, told := recent.Lookup(t.Topic, p.Partition)
		if told || p.End < 0 {
			return since.Err
		}
		return errLate
	})
}

// addSizes records the partitions whose size is unknown. `failed` is the error from Sizes. Leaderless partitions
// are skipped, because a broker that is down causes an error but has no size to report.
func (u *missingInfo) addSizes(list []DescribedTopic, failed error) {
	u.addPartitions("the sizes", list, func(_ *DescribedTopic, p *describedPartition) error {
		if p.Bytes != nil || p.Leader < 0 {
			return nil
		}
		return failed
	})
}

func (u *missingInfo) addReplicas(list []DescribedTopic) {
	u.addPartitions("replicas", list, func(_ *DescribedTopic, p *describedPartition) error {
		for _, r := range p.States {
			if r.silent != nil && r.state != healthcheck.Down && !errors.Is(r.silent, ops.ErrDenied) {
				return fmt.Errorf("broker %d: %s", r.Broker, r.Unknown)
			}
		}
		return nil
	})
}

// warn prints the collected warnings. It returns exit status ExitUnknown if there are any, and nil otherwise.
func (u *missingInfo) warn(a *command.App) error {
	for _, line := range *u {
		a.Talk("warning: %s", line)
	}
	if len(*u) > 0 {
		return command.Exit(command.ExitUnknown)
	}
	return nil
}

func partitionsOf(list []DescribedTopic) (count int) {
	for i := range list {
		count += len(list[i].Partitions)
	}
	return count
}

// scaledTimeout returns the timeout for a request about many partitions: forOne plus 3 s per 10,000 partitions. The
// addition is capped, so that one silent broker leaves time for the command's other requests.
func scaledTimeout(forOne time.Duration, partitions int) time.Duration {
	const each = 300 * time.Microsecond
	return forOne + min(time.Duration(partitions)*each, position.OffsetsMax)
}
