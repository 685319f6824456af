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

// MSKIAM is the SASL mechanism with which Amazon MSK authenticates IAM credentials. Holdfast supports it only as a
// client.
const MSKIAM = "AWS_MSK_IAM"

// iamSettings says where the AWS credentials for the AWS_MSK_IAM mechanism come from.
type iamSettings struct {
	id, secret, token string
	file              string
	fromEnvironment   bool

	// hasModule is true if sasl.jaas.config has an IAMLoginModule, which sets the fields below. Without other
	// properties, the module selects credentials from the environment.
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

// setModule applies the options of an IAMLoginModule. It rejects unknown options, because ignoring an option might
// make the client authenticate as a different identity.
func (k *iamSettings) setModule(options map[string]string) error {
	k.hasModule, k.profile, k.region = true, options["awsProfileName"], options["awsStsRegion"]
	k.role = awskeys.Role{ARN: options["awsRoleArn"], Session: options["awsRoleSessionName"], ExternalID: options["awsRoleExternalId"]}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		switch name {
		case "awsProfileName", "awsStsRegion", "awsRoleArn", "awsRoleSessionName", "awsRoleExternalId":
		// These options do not affect the client's identity and are ignored.
		case "awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs", "awsAddDefaultProviders":
		default:
			return errors.New("IAMLoginModule takes awsProfileName, awsRoleArn, awsRoleSessionName, awsRoleExternalId and awsStsRegion; " +
				"the keys that assume a role come from the variables AWS_* or a profile")
		}
	}
	return nil
}

func (k iamSettings) check() error {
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

func (k iamSettings) source(fs vfs.FS) awskeys.Source {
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

// SigningError is returned if an AWS_MSK_IAM authentication request cannot be signed.
type SigningError struct{ Err error }

// Error implements error.
func (e *SigningError) Error() string {
	return fmt.Sprintf("cannot sign the login by %s: %v", MSKIAM, e.Err)
}

// Unwrap returns the underlying error.
func (e *SigningError) Unwrap() error { return e.Err }

// iamMechanism is the AWS_MSK_IAM SASL mechanism. It gets credentials from the source for every authentication,
// because a role's credentials expire.
type iamMechanism struct{ keys awskeys.Source }

// Name implements sasl.Mechanism.
func (iamMechanism) Name() string { return MSKIAM }

// Authenticate implements sasl.Mechanism.
func (s iamMechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	keys, missing := s.keys.Keys(ctx)
	if missing != nil {
		return nil, nil, &SigningError{missing}
	}
	login := aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken, UserAgent: "holdfast"}
	session, first, err := login.AsManagedStreamingIAMMechanism().Authenticate(ctx, address)
	if err != nil { // The credentials are present, so only a missing region can cause this error.
		return nil, nil, &SigningError{fmt.Errorf("%w; set the variable AWS_REGION", err)}
	}
	return session, first, nil
}
