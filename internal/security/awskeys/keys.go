// Package awskeys finds the keys that requests to Amazon's services are signed with: those of a backup's bucket, and those of
// a login to Amazon MSK.
//
// # Invariants
//
//  1. Only Environment looks where AWS's tools do, so only it may ask a metadata address.
//  2. No error has a key or a token in it.
package awskeys

import (
	"context"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"

	"holdfast/internal/platform/caused"
)

// Keys sign one request.
type Keys struct {
	aws.Credentials
	Region string // empty: their source names none
}

// Hide is for servers that repeat a key in their refusal.
func (k Keys) Hide(text string) string {
	for _, secret := range []string{k.SessionToken, k.SecretAccessKey, k.AccessKeyID} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}

// Cause says why there are no keys.
type Cause string

// The causes.
const (
	Unreadable  Cause = "unreadable"  // a file is missing, or has none
	Unreachable Cause = "unreachable" // the service that hands out a role
	Refused     Cause = "refused"     // the role
	NotFound    Cause = "not-found"
)

// Error is a failure with one of these causes.
type Error = caused.Error[Cause]

// Source is asked before each request. It is safe for concurrent use.
type Source interface {
	Keys(ctx context.Context) (Keys, *Error)
}

// Fixed are keys that never change.
func Fixed(id, secret, token string) Source {
	return fixed{AccessKeyID: id, SecretAccessKey: secret, SessionToken: token}
}

type fixed aws.Credentials

func (f fixed) Keys(context.Context) (Keys, *Error) {
	return Keys{Credentials: aws.Credentials(f)}, nil
}
