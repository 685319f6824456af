package config

import (
	"math"
	"reflect"
	"strings"
	"testing"
	"time"
)

// Invalid values of these settings only cause a warning, because versions without transactions and KIP-848 started
// with any value.
func TestUnusableSettingsOfCoordinatorsOnlyWarn(t *testing.T) {
	plain, _, err := Load(Sources{Hostname: "localhost"})
	if err != nil {
		t.Fatal(err)
	}
	unusable := []Setting{{Key: "transactional.id.expiration.ms", Value: "-1"}, {Key: "group.consumer.max.size", Value: "0"}}
	for _, k := range coordinatorsTable {
		unusable = append(unusable, Setting{Key: k.Name, Value: "sideways"})
	}
	for _, s := range unusable {
		file := []Setting{s}
		b, warnings, err := Load(Sources{File: file, Hostname: "localhost"})
		if err != nil {
			t.Errorf("%v: %v", s, err)
			continue
		}
		want, says := plain.Transactions, "the default applies"
		if s.Key == "transactional.id.expiration.ms" { // falls back to the maximum, so that no ID expires early
			want.IDExpiration, says = math.MaxInt32*time.Millisecond, "the largest applies"
		}
		if len(warnings) != 1 || warnings[0].Key != s.Key || !strings.Contains(warnings[0].Text, says) {
			t.Errorf("%v: warnings %v", s, warnings)
		}
		if b.Transactions != want || !reflect.DeepEqual(b.ConsumerGroups, plain.ConsumerGroups) {
			t.Errorf("%v: got %+v and %+v, want %+v and the defaults", s, b.Transactions, b.ConsumerGroups, want)
		}
		if found := Check(file); len(found) != 1 || found[0].Verdict != VerdictIgnored {
			t.Errorf("%v: findings %v", s, found)
		}
	}
}

func TestASettingOfCoordinatorsMayBeAPlaceholder(t *testing.T) {
	file := []Setting{{Key: "config.providers", Value: "env"},
		{Key: "config.providers.env.class", Value: "org.apache.kafka.common.config.provider.EnvVarConfigProvider"},
		{Key: "group.consumer.max.size", Value: "${env:SIZE}"}}
	b, warnings, err := Load(Sources{File: file, Env: []string{"SIZE=7"}, Hostname: "localhost"})
	if err != nil || len(warnings) > 0 || b.ConsumerGroups.MaxSize != 7 {
		t.Errorf("got %+v, %v, %v", b, warnings, err)
	}
}
