package bucket

import (
	"cmp"
	"context"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/security/awskeys"
	"holdfast/internal/storage/objects"
)

// signingKeys holds the credentials and the region with which one request is signed.
type login struct{ awskeys.Keys }

func (l login) apply(o *s3.Options) {
	o.Credentials = credentials.StaticCredentialsProvider{Value: l.Credentials}
	o.Region = cmp.Or(l.Region, awskeys.DefaultRegion)
}

// keySource supplies the S3 credentials. It is queried before each request.
type keys struct {
	source awskeys.Source
	region string
}

func keysOf(s config.Store, e env.Env) keys {
	switch {
	case s.FromEnvironment:
		return keys{&awskeys.Environment{Env: e, Setting: "archive.credentials=environment", Region: s.Region}, s.Region}
	case s.CredentialsFile != "":
		return keys{&awskeys.File{Env: e, Setting: "archive.s3.credentials.file", Name: s.CredentialsFile}, s.Region}
	}
	return keys{awskeys.Fixed(s.AccessKey, s.SecretKey, ""), s.Region}
}

// current returns the credentials for the next request. Any error is a diagnosis.
func (k keys) login(ctx context.Context) (login, error) {
	found, err := k.source.Keys(ctx)
	switch {
	case err == nil:
		found.Region = cmp.Or(k.region, found.Region)
		return login{found}, nil
	case err.Cause == awskeys.Unreadable:
		return login{}, verdict{objects.NoSettings, never, err.Text}
	case err.Cause == awskeys.Unreachable:
		return login{}, verdict{objects.Unreachable, briefly, err.Text}
	case err.Cause == awskeys.Refused:
		return login{}, verdict{objects.Denied, briefly, err.Text}
	}
	return login{}, verdict{objects.NoSettings, briefly, err.Text}
}
