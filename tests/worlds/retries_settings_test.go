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

// groupSetting is a setting of the group of retries, with all the values that it has had.
type groupSetting struct {
	w   *world
	key string

	mu     sync.Mutex
	values []*settingValue
}

type settingValue struct {
	text  string // empty: it is removed
	asked time.Time
	// replaced is when the next change was answered, and forgotten when every broker had that. Until then they are zero.
	replaced, forgotten time.Time
}

// vary gives a setting one of the values, and others until the loads end.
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
	if tries > 1 { // a request that has failed may still arrive, and would undo the next change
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
		_, _ = s.w.main.admin.BrokerMetadata(ctx) // the client may not know the broker; the next try tells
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

// couldBe reports whether a step that goes by confirmed settings could have gone by a value between two times.
func (s *groupSetting) couldBe(text string, from, to time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.values, func(v *settingValue) bool {
		return v.text == text && !v.asked.After(to) && (v.replaced.IsZero() || !v.replaced.Before(from))
	})
}

// lowest is the lowest number that any broker could have had between two times.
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
