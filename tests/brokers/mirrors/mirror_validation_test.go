package mirrors_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/failback"
	"holdfast/internal/ops/cutover"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// The source's three records are older than its validation, and have no ids.
func TestMirrorSchemas_ValidationBeginsWithThePromotion(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSchemaSites(t, 1, "schemas", "none").Start()
		s.MustAdmin(kadm.NewClient(s.Source.Admin).AlterTopicConfigs(t.Context(),
			brokertest.SetConfigs("redpanda.value.schema.id.validation", "true"), "orders"))
		s.Mirror("orders")
		s.AwaitEnd("orders", 3)
		if p := s.Plan(cutover.Promotion{}); len(p.Obstacles) != 1 || p.Obstacles[0].Cause != cutover.NoSubject {
			t.Errorf("without the subject, the obstacles are %v", p.Obstacles)
		}
		for _, how := range []cutover.Promotion{{Force: true}, {AllowsMissingSchemas: true}} {
			p := s.Plan(how)
			if len(p.Obstacles) != 0 || len(p.NoSubjects)+len(p.Unvalidated) != 1 || (len(p.Unvalidated) == 1) != how.Force {
				t.Errorf("%+v: the obstacles are %v, the warnings %v, and it turns off %v", how, p.Obstacles, p.NoSubjects, p.Unvalidated)
			}
		}
		s.TargetRegistry.Register("orders-value", fixture.OrderSchema(1))
		s.WantPromoted(cutover.Promotion{})
		if err := brokertest.ProduceOne(s.Target.Admin, "orders", "plain"); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("a record without an id gets %v", err)
		}
	})
}

func TestMoveBack_ChecksTheValidationOfTheSource(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const key = "confluent.value.schema.validation"
		s := startPromoted(t, 1)
		s.Source.SetTopic("orders", key, "true")
		p, err := s.FailbackOf("orders").Plan(t.Context())
		if err != nil || len(p.Obstacles) > 0 || !strings.Contains(fmt.Sprint(p.Differences), key) {
			t.Errorf("the plan has the obstacles %v and the differences %v (%v), want only %s", p.Obstacles, p.Differences, err, key)
		}
		writeKeyed(s.Target, "orders", 0, 1, 1)
		if wantKept(s, s.FailbackOf("orders"), failback.Unfit, "orders-0").Closed {
			t.Error("the topic was closed before the refusal")
		}
		s.Source.SetTopic("orders", key, "false")
		s.WantFailback(s.FailbackOf("orders"))
		wantSameRecords(s, "orders", 11)
	})
}
