package shares

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

// Settings are those of a share group that decide what becomes of its records.
type Settings struct {
	DeadLetterTopic string `json:"dead_letter_topic"` // empty: records that fail are given up
	ReadsCommitted  bool   `json:"read_committed"`
	// OwnStart is share.auto.offset.reset if the group has one of its own.
	OwnStart string `json:"-"`
	// LacksPause: a job that fails comes again at once, and nobody has chosen that.
	LacksPause bool `json:"-"`
	// ForbidsRenewal: a job has to end within one lock.
	ForbidsRenewal bool `json:"-"`
	// LocksMax is how many records of a partition may be unfinished; 0: that is not known.
	LocksMax int64 `json:"-"`
	// LockMs is 0 if it is not known.
	LockMs int64 `json:"-"`
	Err    error `json:"-"` // why they are not known
}

// SettingsOf has an entry for each name. The groups need not exist.
func SettingsOf(ctx context.Context, cl *kgo.Client, names ...string) map[string]Settings {
	all := map[string]Settings{}
	if len(names) == 0 {
		return all
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		q.Resources = append(q.Resources,
			kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name})
	}
	answer, err := q.RequestWith(ctx, cl)
	for _, name := range names {
		all[name] = Settings{Err: display.CmpOr(err, errNoAnswer)}
	}
	if err != nil {
		return all
	}
	for _, r := range answer.Resources {
		all[r.ResourceName] = settingsIn(r)
	}
	return all
}

func settingsIn(r kmsg.DescribeConfigsResponseResource) Settings {
	s := Settings{Err: kerr.ErrorForCode(r.ErrorCode)}
	for _, c := range r.Configs {
		switch value := display.Deref(c.Value); {
		case c.Name == config.DeadLetterTopicKey:
			s.DeadLetterTopic = value
		case c.Name == config.ShareIsolationKey:
			s.ReadsCommitted = value == "read_committed"
		case c.Name == config.ShareResetKey && config.Source(c.Source) == config.SourceGroup:
			s.OwnStart = value
		case c.Name == config.ShareBackoffKey:
			s.LacksPause = value == "0" && config.Source(c.Source) != config.SourceGroup
		case c.Name == config.ShareRenewKey:
			s.ForbidsRenewal = value == "false"
		case c.Name == config.ShareInFlightKey:
			if n, err := strconv.ParseInt(value, 10, 64); err == nil {
				s.LocksMax = n
			}
		case c.Name == config.ShareLockKey:
			if ms, err := strconv.ParseInt(value, 10, 64); err == nil {
				s.LockMs = ms
			}
		}
	}
	return s
}
