package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/awskeys"
)

// MSKIAM is the mechanism by which Amazon MSK takes the keys of IAM. Our brokers do not offer it.
const MSKIAM = "AWS_MSK_IAM"

// iam says where the keys of AWS_MSK_IAM come from.
type iam struct {
	id, secret, token string
	file              string
	fromEnvironment   bool

	// What follows is from an IAMLoginModule, which by itself means the environment.
	hasModule       bool
	profile, region string
	role            awskeys.Role
}

func setCredentials(s *Settings, v string) error {
	if s.iam.fromEnvironment = v == "environment"; !s.iam.fromEnvironment && v != "settings" {
		return errors.New("expected settings or environment")
	}
	return nil
}

// setModule refuses an option that it does not know: without it, the client might log in as somebody else.
func (k *iam) setModule(options map[string]string) error {
	k.hasModule, k.profile, k.region = true, options["awsProfileName"], options["awsStsRegion"]
	k.role = awskeys.Role{ARN: options["awsRoleArn"], Session: options["awsRoleSessionName"], ExternalID: options["awsRoleExternalId"]}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		switch name {
		case "awsProfileName", "awsStsRegion", "awsRoleArn", "awsRoleSessionName", "awsRoleExternalId":
		case "awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs", "awsAddDefaultProviders": // they change nobody's identity
		default:
			return errors.New("IAMLoginModule takes awsProfileName, awsRoleArn, awsRoleSessionName, awsRoleExternalId and awsStsRegion; " +
				"the keys that assume a role come from the variables AWS_* or a profile")
		}
	}
	return nil
}

func (k iam) check() error {
	hasKeys, hasFile := k.id != "" || k.secret != "" || k.token != "", k.file != ""
	needsEnvironment := k.fromEnvironment || k.profile != "" || k.role.ARN != ""
	switch {
	case hasKeys && hasFile, (hasKeys || hasFile) && needsEnvironment:
		return errors.New("the keys of AWS_MSK_IAM come from one place: keep aws.access.key.id, or aws.credentials.file, or " +
			"aws.credentials=environment, which a profile or a role in sasl.jaas.config needs")
	case hasKeys && (k.id == "" || k.secret == ""):
		return errors.New("AWS_MSK_IAM needs both aws.access.key.id and aws.secret.access.key")
	case !hasKeys && !hasFile && !k.fromEnvironment && !k.hasModule:
		return errors.New("AWS_MSK_IAM needs keys: set aws.credentials=environment, or aws.credentials.file, or aws.access.key.id and " +
			"aws.secret.access.key")
	}
	return nil
}

func (k iam) source(fs vfs.FS) awskeys.Source {
	e := env.NewReal()
	e.FS = fs
	switch {
	case k.id != "":
		return awskeys.Fixed(k.id, k.secret, k.token)
	case k.file != "":
		return &awskeys.File{Env: e, Setting: "aws.credentials.file", Name: k.file}
	}
	return &awskeys.Environment{Env: e, Setting: "the environment", Region: k.region, Profile: k.profile, Role: k.role}
}

// SigningError is why a login by AWS_MSK_IAM could not be signed.
type SigningError struct{ Err error }

// Error implements error.
func (e *SigningError) Error() string {
	return fmt.Sprintf("cannot sign the login by %s: %v", MSKIAM, e.Err)
}

// Unwrap is the cause.
func (e *SigningError) Unwrap() error { return e.Err }

// signing asks for keys at each login, since those of a role expire.
type signing struct{ keys awskeys.Source }

// Name implements sasl.Mechanism.
func (signing) Name() string { return MSKIAM }

// Authenticate implements sasl.Mechanism.
func (s signing) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	keys, missing := s.keys.Keys(ctx)
	if missing != nil {
		return nil, nil, &SigningError{missing}
	}
	login := aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken, UserAgent: "holdfast"}
	session, first, err := login.AsManagedStreamingIAMMechanism().Authenticate(ctx, address)
	if err != nil { // with keys, only the region can be lacking
		return nil, nil, &SigningError{fmt.Errorf("%w; set the variable AWS_REGION", err)}
	}
	return session, first, nil
}
