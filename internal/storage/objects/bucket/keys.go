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
	"holdfast/internal/storage/objects/httpstore"
)

// signingKeys holds the credentials and the region with which one request is signed.
type signingKeys struct{ awskeys.Keys }

func (l signingKeys) apply(o *s3.Options) {
	o.Credentials = credentials.StaticCredentialsProvider{Value: l.Credentials}
	o.Region = cmp.Or(l.Region, awskeys.DefaultRegion)
}

// keySource supplies the S3 credentials. It is queried before each request.
type keySource struct {
	source awskeys.Source
	region string
}

func keySourceOf(s config.Store, e env.Env) keySource {
	switch {
	case s.FromEnvironment:
		return keySource{&awskeys.Environment{Env: e, Setting: "archive.credentials=environment", Region: s.Region}, s.Region}
	case s.CredentialsFile != "":
		return keySource{&awskeys.File{Env: e, Setting: "archive.s3.credentials.file", Name: s.CredentialsFile}, s.Region}
	}
	return keySource{awskeys.Fixed(s.AccessKey, s.SecretKey, ""), s.Region}
}

// current returns the credentials for the next request. Any error is a diagnosis.
func (k keySource) current(ctx context.Context) (signingKeys, error) {
	found, err := k.source.Keys(ctx)
	switch {
	case err == nil:
		found.Region = cmp.Or(k.region, found.Region)
		return signingKeys{found}, nil
	case err.Cause == awskeys.Unreadable:
		return signingKeys{}, httpstore.Final(objects.NoSettings, err.Text)
	case err.Cause == awskeys.Unreachable:
		return signingKeys{}, httpstore.Brief(objects.Unreachable, err.Text)
	case err.Cause == awskeys.Refused:
		return signingKeys{}, httpstore.Brief(objects.Denied, err.Text)
	}
	return signingKeys{}, httpstore.Brief(objects.NoSettings, err.Text)
}
