package worlds_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupSetting is a config of the retrying share group, with the history of its values.
type groupSetting struct {
	w   *world
	key string

	mu     sync.Mutex
	values []*settingValue
}

type settingValue struct {
	text  string // empty if the config is removed
	asked time.Time
	// replaced is when the next change was acknowledged, and forgotten is when every broker had that change. Both
	// are zero until then.
	replaced, forgotten time.Time
}

// vary sets a group config to one of the values, and keeps changing it at random until the loads end.
func (x *retries) vary(key string, values ...string) *groupSetting {
	s := &groupSetting{w: x.w, key: key}
	s.change(oneOf(x.w.dice("first "+key), values...))
	if len(values) > 1 {
		x.w.repeat(key, 10*time.Second, func(dice *rand.Rand) { s.change(oneOf(dice, values...)) })
	}
	return s
}

func (s *groupSetting) change(text string) {
	s.mu.Lock()
	old := &settingValue{}
	if len(s.values) > 0 {
		old = s.values[len(s.values)-1]
	}
	s.values = append(s.values, &settingValue{text: text, asked: time.Now()})
	s.mu.Unlock()

	s.w.note("operator: set %s=%s", s.key, text)
	tries := 0
	s.w.insist("set "+s.key, func(ctx context.Context) error {
		tries++
		return s.set(ctx, text)
	})
	s.stamp(&old.replaced)
	s.w.note("operator: %s=%s is answered", s.key, text)
	for _, b := range s.w.main.brokers {
		s.w.insist(b.Host+" has "+s.key, func(ctx context.Context) error { return s.checkAt(ctx, b, text) })
	}
	s.stamp(&old.forgotten)
	if tries > 1 { // A failed request may still arrive and would undo the next change, so wait until no fault is active.
		s.w.awaitCalm()
	}
}

func (s *groupSetting) stamp(at *time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*at = time.Now()
}

func (s *groupSetting) set(ctx context.Context, text string) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: s.key, Value: &text}
	if text == "" {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	q := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceName: retriesGroup,
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change}}}}
	c := s.w.main.client(kgo.RequestRetries(0), kgo.RequestTimeoutOverhead(5*time.Second))
	defer c.Close()
	answer, err := q.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(answer.Resources[0].ErrorCode)
}

func (s *groupSetting) checkAt(ctx context.Context, b *broker, text string) error {
	q := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceName: retriesGroup,
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ConfigNames: []string{s.key}}}}
	answer, err := q.RequestWith(ctx, s.w.main.raw.Broker(int(b.id)))
	if err != nil {
		// Refresh the metadata, because the client may not know the broker yet. An error shows in the next try.
		_, _ = s.w.main.admin.BrokerMetadata(ctx)
		return err
	}
	got := answer.Resources[0]
	if len(got.Configs) != 1 {
		return fmt.Errorf("it does not say: %v", kerr.ErrorForCode(got.ErrorCode))
	}
	if value := got.Configs[0].Value; value == nil && text != "" || value != nil && *value != text {
		return fmt.Errorf("it has another value than %q", text)
	}
	return nil
}

// couldBe reports whether a broker that acts on confirmed configs could have used the value `text` between the two
// times.
func (s *groupSetting) couldBe(text string, from, to time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.values, func(v *settingValue) bool {
		return v.text == text && !v.asked.After(to) && (v.replaced.IsZero() || !v.replaced.Before(from))
	})
}

// lowest returns the lowest numeric value that any broker could have had between the two times.
func (s *groupSetting) lowest(from, to time.Time) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	var numbers []int
	for _, v := range s.values {
		if !v.asked.After(to) && (v.forgotten.IsZero() || !v.forgotten.Before(from)) {
			n, err := strconv.Atoi(v.text)
			s.w.must(err)
			numbers = append(numbers, n)
		}
	}
	return slices.Min(numbers)
}
