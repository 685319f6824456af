package accessadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// DefaultIterations is the default number of SCRAM iterations, twice the minimum that Kafka accepts. More
// iterations make a password harder to guess.
const DefaultIterations = 8192

// NewPassword is a change to a user's SCRAM credentials.
type NewPassword struct {
	User, Password string
	Iterations     int32
	// Want lists the mechanisms to set the password for, and Has those for which the user has a password now.
	Want, Has []kadm.ScramMechanism
}

// Set stores the password for the mechanisms in Want and deletes the user's other credentials, so that the old
// password stops working. The error includes the broker's message.
func (p NewPassword) Set(ctx context.Context, adm *kadm.Client) error {
	var upsert []kadm.UpsertSCRAM
	for _, m := range p.Want {
		upsert = append(upsert, kadm.UpsertSCRAM{User: p.User, Mechanism: m, Iterations: p.Iterations, Password: p.Password})
	}
	var del []kadm.DeleteSCRAM
	for _, m := range p.Has {
		if !slices.Contains(p.Want, m) {
			del = append(del, kadm.DeleteSCRAM{User: p.User, Mechanism: m})
		}
	}
	answers, err := AlterCredentials(ctx, adm, del, upsert)
	if err != nil {
		return err
	}
	for _, r := range answers {
		if r.Err != nil {
			return fmt.Errorf("user %s: %w", display.Clean(p.User), &ops.BrokerError{Err: r.Err, Message: r.ErrMessage})
		}
	}
	return nil
}

// MechanismsOf returns the SCRAM mechanisms for which a user has a password. An empty list means that the user does
// not exist.
func MechanismsOf(ctx context.Context, adm *kadm.Client, user string) (list []kadm.ScramMechanism, err error) {
	all, err := adm.DescribeUserSCRAMs(ctx, user)
	if err != nil {
		return nil, err
	}
	u := all[user]
	if u.Err != nil && !errors.Is(u.Err, kerr.ResourceNotFound) {
		return nil, &ops.BrokerError{Err: u.Err, Message: u.ErrMessage}
	}
	for _, c := range u.CredInfos {
		list = append(list, c.Mechanism)
	}
	slices.Sort(list)
	return list, nil
}

// MechanismNames returns the names of SCRAM mechanisms, such as SCRAM-SHA-256.
func MechanismNames(list []kadm.ScramMechanism) (names []string) {
	for _, m := range list {
		names = append(names, m.String())
	}
	return names
}

// PasswordMax is the maximum length of a password in bytes.
const PasswordMax = 1024

// CheckPassword rejects passwords that clients could not send exactly as entered here. The error never shows the
// password.
func CheckPassword(password string) error {
	switch {
	case password == "":
		return errors.New("the password is empty")
	case len(password) > PasswordMax:
		return fmt.Errorf("the password has more than %d bytes", PasswordMax)
	case !utf8.ValidString(password):
		return errors.New("the password is not valid UTF-8 text")
	case strings.ContainsFunc(password, unicode.IsControl):
		return errors.New("the password contains a line break or another control character: clients cannot send it")
	}
	return nil
}

// ACLsOfUsers returns the ACLs that name one of the users. These ACLs remain when a user is deleted, and apply to the
// next user with the same name.
func ACLsOfUsers(ctx context.Context, cl *kgo.Client, names ...string) ([]access.Rule, error) {
	var who []kafka.Principal
	for _, name := range names {
		who = append(who, kafka.Principal("User:"+name))
	}
	return FindACLs(ctx, cl, FiltersFor(who)...)
}
