package plan_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops/plan"
)

func TestSettings_DeletesEvicted(t *testing.T) {
	off := kadm.AlterConfig{Name: config.RemoteStorageKey, Value: new("false")}
	unset := kadm.AlterConfig{Name: config.RemoteStorageKey, Op: kadm.DeleteConfig}
	deletes := kadm.AlterConfig{Name: config.RemoteDeleteKey, Value: new("true")}
	for _, c := range []struct {
		enabled, deleteOnDisable string
		change                   kadm.AlterConfig
		want                     bool
	}{
		{"true", "false", off, false},
		{"true", "false", deletes, false},
		{"true", "true", off, true},
		{"true", "true", unset, true},
		{"false", "false", deletes, true},
		{"false", "true", off, false},
	} {
		before := plan.SettingsFrom([]kadm.Config{{Key: config.RemoteStorageKey, Value: &c.enabled},
			{Key: config.RemoteDeleteKey, Value: &c.deleteOnDisable}})
		if got := before.DeletesEvicted([]kadm.AlterConfig{c.change}); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
