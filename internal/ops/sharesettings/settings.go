package sharesettings

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

// Settings holds the settings of a share group that decide how its records are delivered and how failures are
// handled.
type Settings struct {
	DeadLetterTopic string `json:"dead_letter_topic"` // DeadLetterTopic is empty if failed records are dropped.
	ReadsCommitted  bool   `json:"read_committed"`
	// OwnOffsetReset is share.auto.offset.reset if it is set on the group itself, and empty otherwise.
	OwnOffsetReset string `json:"-"`
	// LacksBackoff is true if failed records are redelivered at once, and the group has not chosen that explicitly.
	LacksBackoff bool `json:"-"`
	// ForbidsRenewal is true if consumers may not renew locks, so that a record must be processed within one lock
	// duration.
	ForbidsRenewal bool `json:"-"`
	// LocksMax is the maximum number of unfinished records per partition, or 0 if it is unknown.
	LocksMax int64 `json:"-"`
	// LockMs is the acquisition lock duration in milliseconds, or 0 if it is unknown.
	LockMs int64 `json:"-"`
	Err    error `json:"-"` // Err is the reason why the settings could not be fetched.
}

// SettingsOf fetches the settings of share groups, and returns an entry for each name. The groups need not exist.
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
			s.OwnOffsetReset = value
		case c.Name == config.ShareBackoffKey:
			s.LacksBackoff = value == "0" && config.Source(c.Source) != config.SourceGroup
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
