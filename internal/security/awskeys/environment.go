package awskeys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
)

// DefaultRegion is the AWS region to use if none is configured.
const DefaultRegion = "us-east-1"

const (
	dialTimeout    = 3 * time.Second
	requestTimeout = 30 * time.Second
)

// Environment is a Source that uses the AWS SDK's default credential chain. It takes the credentials and the region
// from the environment, but never an endpoint.
type Environment struct {
	Env env.Env
	// Setting is the name of the setting that selected this source. It is used in error messages.
	Setting string
	// Region and Profile, if set, override the region and the profile from the environment.
	Region, Profile string
	Role            Role

	loaded atomic.Pointer[aws.Config]
}

// Role is an IAM role to assume with the credentials from the environment. If ARN is empty, no role is assumed.
type Role struct{ ARN, Session, ExternalID string }

// Keys implements Source.
func (e *Environment) Keys(ctx context.Context) (Keys, *Error) {
	if e.loaded.Load() == nil {
		found, err := e.load(ctx)
		if err != nil {
			return Keys{}, e.explain(err)
		}
		e.loaded.CompareAndSwap(nil, &found)
	}
	found := e.loaded.Load()
	current, err := found.Credentials.Retrieve(ctx)
	if err != nil {
		return Keys{}, e.explain(err)
	}
	return Keys{current, found.Region}, nil
}

func (e *Environment) load(ctx context.Context) (aws.Config, error) {
	client := awshttp.NewBuildableClient().WithTimeout(requestTimeout).WithTransportOptions(
		func(t *http.Transport) { t.DialContext = e.Env.Dialer(dialTimeout).DialContext })
	renewEarly := func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewAhead }
	found, err := awsconfig.LoadDefaultConfig(ctx,
		awsconfig.WithRegion(e.Region),
		awsconfig.WithDefaultRegion(DefaultRegion),
		awsconfig.WithSharedConfigProfile(e.Profile),
		awsconfig.WithHTTPClient(client),
		// The SDK's container credentials provider ignores WithHTTPClient, so set the client separately.
		awsconfig.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		// Every other defaults mode replaces the custom dialer with the SDK's dialer.
		awsconfig.WithDefaultsMode(aws.DefaultsModeLegacy),
		awsconfig.WithRetryer(func() aws.Retryer { return aws.NopRetryer{} }),
		awsconfig.WithCredentialsCacheOptions(renewEarly),
		awsconfig.WithLogger(logging.Nop{}))
	if err != nil {
		return found, err
	}
	found.Credentials = &untilExpiry{cache: found.Credentials, clock: e.Env.Clock}
	if e.Role.ARN != "" {
		role := stscreds.NewAssumeRoleProvider(sts.NewFromConfig(found), e.Role.ARN, e.Role.apply)
		found.Credentials = &untilExpiry{cache: aws.NewCredentialsCache(role, renewEarly), clock: e.Env.Clock}
	}
	return found, nil
}

func (r Role) apply(o *stscreds.AssumeRoleOptions) {
	o.RoleSessionName = cmp.Or(r.Session, "holdfast")
	if r.ExternalID != "" {
		o.ExternalID = &r.ExternalID
	}
}

// explain converts an SDK error to an Error with advice. It quotes little of the SDK's text, which can contain a
// token or the output of a credential_process.
func (e *Environment) explain(err error) *Error {
	failed := e.Setting + " gives no keys: "
	if u, is := errors.AsType[vnet.DialError](err); is {
		return &Error{Cause: Unreachable, Text: fmt.Sprintf("%s%v; check the way to the service that hands out the role", failed, u)}
	}
	if p, is := errors.AsType[*fs.PathError](err); is {
		return &Error{Cause: Unreadable, Text: failed + p.Error()}
	}
	if p, is := errors.AsType[awsconfig.SharedConfigProfileNotExistError](err); is {
		return &Error{Cause: NotFound, Text: fmt.Sprintf("%sthere is no profile %q; check ~/.aws", failed, p.Profile)}
	}
	if how := outageOf(err); how != "" {
		return &Error{Cause: Unreachable, Text: failed + "the service that hands out the role " + how + "; check it and the way to it"}
	}
	if a, is := errors.AsType[smithy.APIError](err); is {
		return &Error{Cause: Refused, Text: failed + "the role was refused with " + cmp.Or(a.ErrorCode(), "no code") +
			"; check that it exists, and whom it trusts"}
	}
	return &Error{Cause: NotFound, Text: failed + "give the pod, task or instance a role, or check the variables AWS_* and ~/.aws"}
}

// outageOf says how the service that issues credentials has failed, or returns "" if the error may be its answer.
func outageOf(err error) string {
	var response interface{ HTTPStatusCode() int }
	status := 0
	if errors.As(err, &response) {
		status = response.HTTPStatusCode()
	}
	_, isUnanswered := errors.AsType[*smithyhttp.RequestSendError](err)
	_, isMalformed := errors.AsType[*smithy.DeserializationError](err)
	switch {
	case status == http.StatusTooManyRequests, retry.IsErrorThrottles(retry.DefaultThrottles).IsErrorThrottle(err).Bool():
		return "limits requests"
	case status >= http.StatusInternalServerError:
		return fmt.Sprintf("fails with status %d", status)
	case isUnanswered:
		return "does not answer"
	case isMalformed:
		return "sends a response without keys"
	}
	return ""
}
