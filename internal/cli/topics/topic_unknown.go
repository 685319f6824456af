package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/position"
)

// unknowns are the answers that topic describe was due and has not got, a line for each kind. What the login
// may not see is not among them, nor what the brokers are too old to tell.
type unknowns []string

var errLate = errors.New("no answer in time")

// add notes why something is not known; nil: it is.
func (u *unknowns) add(what string, why error) {
	if _, denied := errors.AsType[*kadm.AuthError](why); why == nil || denied || errors.Is(why, kerr.ClusterAuthorizationFailed) {
		return
	}
	if errors.Is(why, context.DeadlineExceeded) {
		why = errLate
	}
	*u = append(*u, fmt.Sprintf("%s are unknown: %s", what, display.Clean(why.Error())))
}

// addPartitions notes the partitions of which something is not known, with the first reason.
func (u *unknowns) addPartitions(what string, list []DescribedTopic, whyNot func(*DescribedTopic, *describedPartition) error) {
	var first error
	lacking := 0
	for i := range list {
		for j := range list[i].Partitions {
			if why := whyNot(&list[i], &list[i].Partitions[j]); why != nil {
				first, lacking = display.CmpOr(first, why), lacking+1
			}
		}
	}
	u.add(fmt.Sprintf("%s of %d of %d partition(s)", what, lacking, partitionsOf(list)), first)
}

// addOffsets also gives each partition without offsets an error, so that no format takes it for an empty one.
func (u *unknowns) addOffsets(list []DescribedTopic, recent kadm.ListedOffsets) {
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

// addSizes takes the error of Sizes. A broker that is down causes one, and has no size to tell.
func (u *unknowns) addSizes(list []DescribedTopic, failed error) {
	u.addPartitions("the sizes", list, func(_ *DescribedTopic, p *describedPartition) error {
		if p.Bytes != nil || p.Leader < 0 {
			return nil
		}
		return failed
	})
}

func (u *unknowns) addReplicas(list []DescribedTopic, doors []ops.Door) {
	u.addPartitions("replicas", list, func(_ *DescribedTopic, p *describedPartition) error {
		for _, r := range p.States {
			if r.Unknown == "" || r.Unknown == isDown || ops.IsNotAllowed(r.Unknown) {
				continue
			}
			if !slices.ContainsFunc(doors, func(d ops.Door) bool { return d.Broker == r.Broker && d.Older }) {
				return fmt.Errorf("broker %d: %s", r.Broker, r.Unknown)
			}
		}
		return nil
	})
}

// tell warns of them, and returns the command's status.
func (u *unknowns) tell(a *command.App) error {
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

// patience is how long a question about so many partitions is waited for: with 10,000 of them, 3 s more than for one.
// More would leave no time for the other questions while a broker is silent.
func patience(forOne time.Duration, partitions int) time.Duration {
	const each = 300 * time.Microsecond
	return forOne + min(time.Duration(partitions)*each, position.OffsetsMax)
}
