package health

import (
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
)

// Of translates the change of defaults into the equivalent settings change for one topic, given that topic's
// current settings.
func (x DefaultsChange) Of(configs []kadm.Config) (before plan.Settings, changes []kadm.AlterConfig) {
	before = plan.SettingsFrom(configs)
	for _, c := range configs {
		l, is := x.Lowered[c.Key]
		if !is || c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			l, is = loweredDefault{To: display.Deref(c.Value)}, x.Resumes
		}
		// A removed value that keeps more than the default stays in force, whatever the default becomes.
		if inForce := before.Values[c.Key]; before.IsRemoved(c.Key) && inForce != display.Deref(c.Value) {
			l, is = loweredDefault{To: inForce}, x.Resumes
		}
		if x.Resumes { // Paused deletion is equivalent to unlimited retention and no cleanup policy.
			l.From = map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}[c.Key]
			is = l.From != "" || c.Key == "cleanup.policy"
		}
		if is {
			before.Values[c.Key] = l.From
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: c.Key, Value: &l.To})
		}
	}
	return before, changes
}
