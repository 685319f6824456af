package survivor_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/config"
)

// Only a lost broker had unlimited retention. After recovery, the shorter retention in the survivor's configuration
// file must not take effect.
func TestDecide_KeepsTheDefaultsOfLostBrokers(t *testing.T) {
	keeps := func(ms string) policy.Values { return policy.Values{config.RetentionMsKey: ms} }
	for name, more := range map[string][]meta.Record{
		"stored":         {&meta.StatedDefaults{Broker: 2, Values: keeps("3000")}, &meta.StoredDefaults{Values: keeps("-1")}},
		"only stated":    {&meta.StatedDefaults{Broker: 2}, &meta.StoredDefaults{Values: keeps("3000")}},
		"one is unheard": nil,
	} {
		image, _, err := cluster(t, 3).Apply(101, append([]meta.Record{&meta.FeatureLevelRecord{Level: meta.LevelDeletion},
			&meta.StatedDefaults{Broker: 1, Values: keeps("3000")}, &meta.StatedDefaults{Broker: 3, Values: keeps("-1")}}, more...))
		if err != nil {
			t.Fatal(err)
		}
		_, next := decide(t, image, survivor.Options{})
		got := policy.Read(next).WithFile(1, keeps("3000")).Settled("").InForce()[config.RetentionMsKey]
		if got != "-1" && !policy.Pauses(next.Config(meta.ClusterResource())) {
			t.Errorf("%s: in force is %s", name, got)
		}
	}
}
