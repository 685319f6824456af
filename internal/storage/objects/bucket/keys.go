package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

const (
	defaultRegion = "us-east-1"
	fileLife      = time.Minute
	renewAhead    = 5 * time.Minute // so that a role's keys outlast the request that they sign
)

// login is what one request is signed with.
type login struct {
	aws.Credentials
	region string
}

func (l login) apply(o *s3.Options) {
	o.Credentials = credentials.StaticCredentialsProvider{Value: l.Credentials}
	o.Region = cmp.Or(l.region, defaultRegion)
}

// hide is for servers that repeat a key in their refusal.
func (l login) hide(text string) string {
	for _, secret := range []string{l.SessionToken, l.SecretAccessKey, l.AccessKeyID} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}

// keys is asked before each request. Its error is a verdict.
type keys interface {
	login(ctx context.Context) (login, error)
}

func keysOf(s config.Store, e env.Env) keys {
	switch {
	case s.FromEnvironment:
		return &environmentKeys{env: e, region: s.Region}
	case s.CredentialsFile != "":
		return &fileKeys{env: e, name: s.CredentialsFile, region: s.Region}
	}
	return fixedKeys{aws.Credentials{AccessKeyID: s.AccessKey, SecretAccessKey: s.SecretKey}, s.Region}
}

type fixedKeys login

func (k fixedKeys) login(context.Context) (login, error) { return login(k), nil }

// fileKeys follows a file that is replaced, as that of a Secret in Kubernetes is.
type fileKeys struct {
	env          env.Env
	name, region string
	last         atomic.Pointer[reading]
}

type reading struct {
	keys aws.Credentials
	at   time.Time
}

func (k *fileKeys) login(context.Context) (login, error) {
	if last := k.last.Load(); last != nil && k.env.Clock.Since(last.at) < fileLife {
		return login{last.keys, k.region}, nil
	}
	text, err := vfs.ReadFile(k.env.FS, k.name, fileMax)
	if err != nil {
		return login{}, verdict{objects.NoSettings, never, fmt.Sprintf("read archive.s3.credentials.file: %v", err)}
	}
	found := parseKeys(string(text))
	if !found.HasKeys() {
		return login{}, verdict{objects.NoSettings, never, fmt.Sprintf("archive.s3.credentials.file: %s needs the lines [default], "+
			"aws_access_key_id=KEY and aws_secret_access_key=SECRET", k.name)}
	}
	k.last.Store(&reading{found, k.env.Clock.Now()})
	return login{found, k.region}, nil
}

// parseKeys takes only keys. The SDK's reader would follow the file to a role or a program.
func parseKeys(text string) aws.Credentials {
	values, profile := map[string]string{}, ""
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line, _, _ = strings.Cut(strings.TrimSpace(line), " #")
		if name, is := strings.CutPrefix(line, "["); is {
			name, _, _ = strings.Cut(name, "]")
			profile = strings.TrimSpace(name)
		} else if name, value, is := strings.Cut(line, "="); is && profile == "default" {
			values[strings.ToLower(strings.TrimSpace(name))] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	return aws.Credentials{AccessKeyID: values["aws_access_key_id"], SecretAccessKey: values["aws_secret_access_key"],
		SessionToken: values["aws_session_token"]}
}

// environmentKeys looks where AWS's tools do. Of what it finds it takes keys and region, and no endpoint.
type environmentKeys struct {
	env    env.Env
	region string
	found  atomic.Pointer[aws.Config]
}

func (k *environmentKeys) login(ctx context.Context) (login, error) {
	if k.found.Load() == nil {
		found, err := k.load(ctx)
		if err != nil {
			return login{}, noRole(err)
		}
		k.found.CompareAndSwap(nil, &found)
	}
	found := k.found.Load()
	current, err := found.Credentials.Retrieve(ctx)
	if err != nil {
		return login{}, noRole(err)
	}
	return login{current, found.Region}, nil
}

func (k *environmentKeys) load(ctx context.Context) (aws.Config, error) {
	client := awshttp.NewBuildableClient().WithTimeout(silenceLimit).
		WithTransportOptions(func(t *http.Transport) { t.DialContext = dialer(k.env) })
	return awsconfig.LoadDefaultConfig(ctx,
		awsconfig.WithRegion(k.region),
		awsconfig.WithDefaultRegion(defaultRegion),
		awsconfig.WithHTTPClient(client),
		// The provider for containers ignores WithHTTPClient.
		awsconfig.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		// Every other mode puts the SDK's dialer back.
		awsconfig.WithDefaultsMode(aws.DefaultsModeLegacy),
		awsconfig.WithRetryer(func() aws.Retryer { return aws.NopRetryer{} }),
		awsconfig.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewAhead }),
		awsconfig.WithLogger(logging.Nop{}))
}

// noRole repeats little of the SDK's error, which can hold a token, or what a credential_process has printed.
func noRole(err error) verdict {
	const failed = "archive.credentials=environment gives no keys: "
	if u, is := errors.AsType[undialled](err); is {
		return verdict{objects.Unreachable, briefly, fmt.Sprintf(failed+"%v; check the way to the service that hands out the role", u)}
	}
	if p, is := errors.AsType[*fs.PathError](err); is {
		return verdict{objects.NoSettings, never, failed + p.Error()}
	}
	if a, is := errors.AsType[smithy.APIError](err); is {
		return verdict{objects.Denied, briefly, failed + "the role was refused with " + cmp.Or(a.ErrorCode(), "no code") +
			"; check that it exists, and whom it trusts"}
	}
	return verdict{objects.NoSettings, briefly, failed + "give the pod, task or instance a role, or check the variables AWS_* and ~/.aws"}
}
