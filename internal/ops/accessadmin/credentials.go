package accessadmin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// credentialAdmin is the part of *kadm.Client that changes SCRAM credentials.
type credentialAdmin interface {
	AlterUserSCRAMs(context.Context, []kadm.DeleteSCRAM, []kadm.UpsertSCRAM) (kadm.AlteredUserSCRAMs, error)
}

// AlterCredentials changes SCRAM credentials, and returns one result for each user. Holdfast applies all changes of
// a user together. Kafka refuses a user who is named twice in a request, and then gets one request for each change.
// The new credentials go first, so that a failure in between locks nobody out.
func AlterCredentials(ctx context.Context, adm credentialAdmin, del []kadm.DeleteSCRAM,
	upsert []kadm.UpsertSCRAM) (kadm.AlteredUserSCRAMs, error) {
	// The client writes the salted passwords into its argument, and refuses an entry that already has one.
	answers, err := adm.AlterUserSCRAMs(ctx, del, slices.Clone(upsert))
	if err != nil {
		return nil, err
	}
	split := map[string]bool{}
	for user, answer := range answers {
		split[user] = errors.Is(answer.Err, kerr.DuplicateResource)
	}
	alone := func(user string, del []kadm.DeleteSCRAM, upsert []kadm.UpsertSCRAM) {
		if err != nil || !split[user] {
			return
		}
		var one kadm.AlteredUserSCRAMs
		if one, err = adm.AlterUserSCRAMs(ctx, del, upsert); err == nil {
			answers[user], split[user] = one[user], one[user].Err == nil
		}
	}
	for _, x := range upsert {
		alone(x.User, nil, []kadm.UpsertSCRAM{x})
	}
	for _, x := range del {
		alone(x.User, []kadm.DeleteSCRAM{x}, nil)
	}
	return answers, err
}
