package awskeys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"

	"holdfast/internal/platform/env"
)

// DefaultRegion applies where nothing names one.
const DefaultRegion = "us-east-1"

const (
	renewAhead = 5 * time.Minute // so that a role's keys outlast the request that they sign
	dialLimit  = 3 * time.Second
	askLimit   = 30 * time.Second
)

// Environment looks where AWS's tools do. Of what it finds it takes keys and region, and no endpoint.
type Environment struct {
	Env env.Env
	// Setting is the one that asks for this, for errors.
	Setting string
	// Region and Profile take the place of those that the environment names.
	Region, Profile string
	Role            Role

	found atomic.Pointer[aws.Config]
}

// Role is assumed with the keys that were found. Without an ARN, none is.
type Role struct{ ARN, Session, ExternalID string }

// Keys implements Source.
func (e *Environment) Keys(ctx context.Context) (Keys, *Error) {
	if e.found.Load() == nil {
		found, err := e.load(ctx)
		if err != nil {
			return Keys{}, e.explain(err)
		}
		e.found.CompareAndSwap(nil, &found)
	}
	found := e.found.Load()
	current, err := found.Credentials.Retrieve(ctx)
	if err != nil {
		return Keys{}, e.explain(err)
	}
	return Keys{current, found.Region}, nil
}

func (e *Environment) load(ctx context.Context) (aws.Config, error) {
	client := awshttp.NewBuildableClient().WithTimeout(askLimit).WithTransportOptions(func(t *http.Transport) { t.DialContext = e.dial })
	renewEarly := func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewAhead }
	found, err := awsconfig.LoadDefaultConfig(ctx,
		awsconfig.WithRegion(e.Region),
		awsconfig.WithDefaultRegion(DefaultRegion),
		awsconfig.WithSharedConfigProfile(e.Profile),
		awsconfig.WithHTTPClient(client),
		// The provider for containers ignores WithHTTPClient.
		awsconfig.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		// Every other mode puts the SDK's dialer back.
		awsconfig.WithDefaultsMode(aws.DefaultsModeLegacy),
		awsconfig.WithRetryer(func() aws.Retryer { return aws.NopRetryer{} }),
		awsconfig.WithCredentialsCacheOptions(renewEarly),
		awsconfig.WithLogger(logging.Nop{}))
	if err == nil && e.Role.ARN != "" {
		role := stscreds.NewAssumeRoleProvider(sts.NewFromConfig(found), e.Role.ARN, e.Role.apply)
		found.Credentials = aws.NewCredentialsCache(role, renewEarly)
	}
	return found, err
}

func (r Role) apply(o *stscreds.AssumeRoleOptions) {
	o.RoleSessionName = cmp.Or(r.Session, "holdfast")
	if r.ExternalID != "" {
		o.ExternalID = &r.ExternalID
	}
}

// undialled is a connection that was never made.
type undialled struct{ error }

func (u undialled) Unwrap() error { return u.error }

func (e *Environment) dial(_ context.Context, _, address string) (net.Conn, error) {
	conn, err := e.Env.Net.Dial(address, dialLimit)
	if err != nil {
		return nil, undialled{err}
	}
	return conn, nil
}

// explain repeats little of the SDK's error, which can hold a token, or what a credential_process has printed.
func (e *Environment) explain(err error) *Error {
	failed := e.Setting + " gives no keys: "
	if u, is := errors.AsType[undialled](err); is {
		return &Error{Cause: Unreachable, Text: fmt.Sprintf("%s%v; check the way to the service that hands out the role", failed, u)}
	}
	if p, is := errors.AsType[*fs.PathError](err); is {
		return &Error{Cause: Unreadable, Text: failed + p.Error()}
	}
	if p, is := errors.AsType[awsconfig.SharedConfigProfileNotExistError](err); is {
		return &Error{Cause: NotFound, Text: fmt.Sprintf("%sthere is no profile %q; check ~/.aws", failed, p.Profile)}
	}
	if a, is := errors.AsType[smithy.APIError](err); is {
		return &Error{Cause: Refused, Text: failed + "the role was refused with " + cmp.Or(a.ErrorCode(), "no code") +
			"; check that it exists, and whom it trusts"}
	}
	return &Error{Cause: NotFound, Text: failed + "give the pod, task or instance a role, or check the variables AWS_* and ~/.aws"}
}
