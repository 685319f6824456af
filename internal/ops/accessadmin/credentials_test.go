package accessadmin

import (
	"context"
	"errors"
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// kafkaCredentials holds the SCRAM mechanisms of one user, and refuses a request that names the user twice, as
// Kafka does.
type kafkaCredentials struct {
	has         map[kadm.ScramMechanism]bool
	refusesNews bool
}

func (k *kafkaCredentials) AlterUserSCRAMs(_ context.Context, del []kadm.DeleteSCRAM,
	upsert []kadm.UpsertSCRAM) (kadm.AlteredUserSCRAMs, error) {
	for i := range upsert { // like kadm, which salts the passwords in place
		if upsert[i].Salt != nil {
			return nil, errors.New("cannot specify both a password and a salt")
		}
		upsert[i].Salt = []byte("salt")
	}
	answer := kadm.AlteredUserSCRAM{User: "ann"}
	switch {
	case len(del)+len(upsert) > 1:
		answer.Err = kerr.DuplicateResource
	case len(del) > 0:
		delete(k.has, del[0].Mechanism)
	case k.refusesNews:
		answer.Err = kerr.UnacceptableCredential
	default:
		k.has[upsert[0].Mechanism] = true
	}
	return kadm.AlteredUserSCRAMs{"ann": answer}, nil
}

func TestAlterCredentials_SendsKafkaOneChangeAtATime(t *testing.T) {
	type mechanisms = map[kadm.ScramMechanism]bool
	const short, long = kadm.ScramSha256, kadm.ScramSha512
	set := func(m kadm.ScramMechanism) kadm.UpsertSCRAM { return kadm.UpsertSCRAM{User: "ann", Mechanism: m} }
	drop := func(m kadm.ScramMechanism) kadm.DeleteSCRAM { return kadm.DeleteSCRAM{User: "ann", Mechanism: m} }
	for name, c := range map[string]struct {
		cluster kafkaCredentials
		del     []kadm.DeleteSCRAM
		upsert  []kadm.UpsertSCRAM
		want    mechanisms
	}{
		"create": {kafkaCredentials{has: mechanisms{}}, nil, []kadm.UpsertSCRAM{set(short), set(long)},
			mechanisms{short: true, long: true}},
		"delete": {kafkaCredentials{has: mechanisms{short: true, long: true}}, []kadm.DeleteSCRAM{drop(short), drop(long)}, nil, nil},
		"a refused password leaves the old one": {kafkaCredentials{mechanisms{short: true}, true}, []kadm.DeleteSCRAM{drop(short)},
			[]kadm.UpsertSCRAM{set(long)}, mechanisms{short: true}},
	} {
		answers, err := AlterCredentials(t.Context(), &c.cluster, c.del, c.upsert)
		if err != nil || (answers["ann"].Err != nil) != c.cluster.refusesNews || !maps.Equal(c.cluster.has, c.want) {
			t.Errorf("%s: the user has %v, and the result is %v, %v", name, c.cluster.has, answers, err)
		}
	}
}
