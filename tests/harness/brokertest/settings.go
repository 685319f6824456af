package brokertest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
)

// SetConfigs turns alternating keys and values into changes for kadm.
func SetConfigs(pairs ...string) (all []kadm.AlterConfig) {
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, kadm.AlterConfig{Op: kadm.SetConfig, Name: pairs[i], Value: &pairs[i+1]})
	}
	return all
}

// SetForAll changes a setting of the whole cluster, and gives the brokers a second to apply it.
func (f *Cluster) SetForAll(c *kgo.Client, key, value string) {
	f.T.Helper()
	change := []kadm.AlterConfig{{Name: key, Value: &value}}
	if answers, err := kadm.NewClient(c).AlterBrokerConfigs(f.T.Context(), change); err != nil || answers[0].Err != nil {
		f.T.Fatal(answers, err)
	}
	<-time.After(time.Second)
}

// AlterCluster changes a cluster-wide broker setting.
func AlterCluster(t *testing.T, admin *kadm.Client, key, value string) {
	t.Helper()
	got, err := admin.AlterBrokerConfigs(context.Background(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: key, Value: &value}})
	if err == nil {
		err = got[0].Err
	}
	if err != nil {
		t.Fatalf("%s=%s: %v", key, value, err)
	}
}

// Finalize requests the newest feature level, as `holdfast cluster upgrade` does. It returns the cluster's error
// message, or "" on success.
func (f *Cluster) Finalize(c *kgo.Client) string {
	f.T.Helper()
	q := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = "holdfast.version", int16(meta.FeatureLevelMax), 1
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	got := Request[*kmsg.UpdateFeaturesResponse](f.T, c, q)
	if got.ErrorCode == 0 {
		return ""
	}
	return fmt.Sprintf("%v: %s", kerr.ErrorForCode(got.ErrorCode), *got.ErrorMessage)
}

// Finalized returns the cluster's finalized feature level.
func (f *Cluster) Finalized(c *kgo.Client) meta.FeatureLevel {
	f.T.Helper()
	Settle()
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "test", "1"
	for _, x := range Request[*kmsg.ApiVersionsResponse](f.T, c, q).FinalizedFeatures {
		if x.Name == "holdfast.version" {
			return meta.FeatureLevel(x.MaxVersionLevel)
		}
	}
	f.T.Fatal("no feature level is told")
	return 0
}

// ACLs returns the ACLs that broker b knows, one line per ACL.
func (f *Cluster) ACLs(c *kgo.Client, b *Broker) (list []string) {
	f.T.Helper()
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType, q.ResourcePatternType, q.Operation, q.PermissionType = 1, 1, 1, 1
	p, err := c.Broker(int(b.ID)).RetriableRequest(f.T.Context(), q)
	if err != nil {
		f.T.Fatalf("broker %d: %v", b.ID, err)
	}
	for _, r := range p.(*kmsg.DescribeACLsResponse).Resources {
		for _, x := range r.ACLs {
			list = append(list, fmt.Sprintf("%s %s: %s %s %s", r.ResourceName, r.ResourcePatternType, x.Principal, x.Operation,
				x.PermissionType))
		}
	}
	return list
}

// Security returns the ACLs, SCRAM users, quotas and security mode that broker b knows, one line each.
func (f *Cluster) Security(c *kgo.Client, b *Broker) []string {
	f.T.Helper()
	ask := func(q kmsg.Request) kmsg.Response {
		p, err := c.Broker(int(b.ID)).RetriableRequest(f.T.Context(), q)
		if err != nil {
			f.T.Fatalf("broker %d: %v", b.ID, err)
		}
		return p
	}
	list := f.ACLs(c, b)
	for _, u := range ask(kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()).(*kmsg.DescribeUserSCRAMCredentialsResponse).Results {
		for _, m := range u.CredentialInfos {
			list = append(list, fmt.Sprintf("user %s: mechanism %d, %d iterations", u.User, m.Mechanism, m.Iterations))
		}
	}
	for _, e := range ask(kmsg.NewPtrDescribeClientQuotasRequest()).(*kmsg.DescribeClientQuotasResponse).Entries {
		for _, v := range e.Values {
			list = append(list, fmt.Sprintf("quota of %s %s: %s=%g", e.Entity[0].Type, *e.Entity[0].Name, v.Key, v.Value))
		}
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(b.ID),
		ConfigNames: []string{config.SecurityModeKey}}}
	return append(list, "mode "+*ask(q).(*kmsg.DescribeConfigsResponse).Resources[0].Configs[0].Value)
}

// Secure gives a user a password, an ACL and a quota, and sets the cluster's security mode.
func (f *Cluster) Secure(c *kgo.Client, user string, iterations int32, mode string) {
	f.T.Helper()
	adm, ctx := kadm.NewClient(c), f.T.Context()
	users, err := adm.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: iterations,
		Password: "secret"}})
	if err != nil || users.Error() != nil {
		f.T.Fatalf("user %s: %v, %v", user, err, users.Error())
	}
	rules, err := adm.CreateACLs(ctx, kadm.NewACLs().Topics("orders").Allow("User:"+user).AllowHosts().Operations(kadm.OpRead).
		ResourcePatternType(kadm.ACLPatternLiteral))
	if err != nil || len(rules) != 1 || rules[0].Err != nil {
		f.T.Fatalf("rule for %s: %v, %+v", user, err, rules)
	}
	limits, err := adm.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(iterations)}}}})
	if err != nil || len(limits) != 1 || limits[0].Err != nil {
		f.T.Fatalf("quota of %s: %v, %+v", user, err, limits)
	}
	f.SetSecurityMode(c, mode)
}

// SetSecurityMode changes the cluster's security.mode.
func (f *Cluster) SetSecurityMode(c *kgo.Client, mode string) {
	f.T.Helper()
	set, err := kadm.NewClient(c).AlterBrokerConfigs(f.T.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: config.SecurityModeKey,
		Value: &mode}})
	if err != nil || set[0].Err != nil {
		f.T.Fatalf("%s=%s: %v, %+v", config.SecurityModeKey, mode, err, set)
	}
}
