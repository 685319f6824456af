// Package awskeys supplies the credentials that sign requests to AWS. The backup store uses them for S3 buckets,
// and clients use them to authenticate to Amazon MSK.
//
// # Invariants
//
//  1. Only Environment uses the AWS default credential chain, so only Environment may contact an instance or
//     container metadata service.
//  2. No error contains a key or a token.
package awskeys

import (
	"context"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"

	"holdfast/internal/platform/caused"
)

// Keys holds the AWS credentials for signing one request.
type Keys struct {
	aws.Credentials
	Region string // Region is empty if the Source does not supply a region.
}

// Hide replaces the keys and the session token in `text` with "[hidden]". Some servers echo a key in their error
// responses.
func (k Keys) Hide(text string) string {
	for _, secret := range []string{k.SessionToken, k.SecretAccessKey, k.AccessKeyID} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}

// Cause says why credentials could not be obtained.
type Cause string

// These are the reasons why a Source can fail to supply credentials.
const (
	Unreadable  Cause = "unreadable"  // A file cannot be read or contains no credentials.
	Unreachable Cause = "unreachable" // The service that issues role credentials is unreachable.
	Refused     Cause = "refused"     // The request for the role was denied.
	NotFound    Cause = "not-found"
)

// Error is a failure to obtain credentials, together with its Cause.
type Error = caused.Error[Cause]

// Source supplies AWS credentials. Callers invoke Keys before each request. A Source is safe for concurrent use.
type Source interface {
	Keys(ctx context.Context) (Keys, *Error)
}

// Fixed returns a Source that always supplies the given static credentials.
func Fixed(id, secret, token string) Source {
	return fixed{AccessKeyID: id, SecretAccessKey: secret, SessionToken: token}
}

type fixed aws.Credentials

func (f fixed) Keys(context.Context) (Keys, *Error) {
	return Keys{Credentials: aws.Credentials(f)}, nil
}
