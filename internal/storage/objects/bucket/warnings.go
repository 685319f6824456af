package bucket

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"holdfast/internal/storage/objects"
)

// Warnings implements objects.Warner.
func (s *store) Warnings(ctx context.Context) []string {
	var rules lifecycle
	switch document, err := s.rules(ctx); {
	case err != nil:
		return []string{"the bucket's lifecycle rules cannot be read, and one may delete backups; allow s3:GetLifecycleConfiguration, " +
			"or look yourself: " + err.Error()}
	case document != nil:
		rules = checkRules(document, s.KeyPrefix(""), s.URL(""))
	}
	if rules.dropsVersions {
		return rules.warnings
	}
	switch versioned, err := s.isVersioned(ctx); {
	case err != nil:
		return append(rules.warnings, "the bucket may keep deleted objects as versions; allow s3:GetBucketVersioning, or look yourself: "+
			err.Error())
	case versioned:
		return append(rules.warnings, "the bucket has versioning, so expired backups stay in it for ever; add a lifecycle rule that "+
			"expires all noncurrent versions, without NewerNoncurrentVersions")
	}
	return rules.warnings
}

// Rules implements objects.RuleReader.
func (s *store) Rules(ctx context.Context) (objects.Rules, error) {
	document, err := s.rules(ctx)
	if objects.CauseOf(err) == objects.Denied {
		return objects.Rules{}, objects.Errorf(objects.Denied, "%s denies access to them; allow s3:GetLifecycleConfiguration", s.URL(""))
	}
	if err != nil {
		return objects.Rules{}, err
	}
	var found lifecycle
	if document != nil {
		found = checkRules(document, s.KeyPrefix(""), s.URL(""))
	}
	versioned, err := s.isVersioned(ctx)
	if err != nil {
		found.unchecked = cmp.Or(found.unchecked,
			"the bucket's versioning was not checked, which needs s3:GetBucketVersioning: "+err.Error())
	}
	return objects.Rules{Hazard: found.hazard, Unchecked: found.unchecked, Unversioned: err == nil && !versioned}, nil
}

// rules returns the bucket's lifecycle configuration, or nil if it has none. The result is the raw XML, because the
// SDK drops elements that it does not know.
func (s *store) rules(ctx context.Context) (document []byte, err error) {
	err = s.try(ctx, "ask", "", func(as signingKeys) error {
		var kept recordingClient
		_, err := s.client.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &s.settings.Bucket},
			as.apply, func(o *s3.Options) { kept.HTTPClient, o.HTTPClient = o.HTTPClient, &kept })
		if document = kept.document; document != nil {
			return nil
		}
		return unlessAbsent(err)
	})
	return document, err
}

// recordingClient is an HTTP client that saves the body of a successful response.
type recordingClient struct {
	s3.HTTPClient
	document []byte
}

func (k *recordingClient) Do(q *http.Request) (*http.Response, error) {
	p, err := k.HTTPClient.Do(q)
	if err != nil {
		return nil, err
	}
	k.document, err = io.ReadAll(p.Body) // the underlying httpstore.Client has already read the body into memory
	p.Body = io.NopCloser(bytes.NewReader(k.document))
	return p, err
}

func (s *store) isVersioned(ctx context.Context) (is bool, err error) {
	err = s.try(ctx, "ask", "", func(as signingKeys) error {
		out, err := s.client.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &s.settings.Bucket}, as.apply)
		is = err == nil && out.Status == types.BucketVersioningStatusEnabled
		return unlessAbsent(err)
	})
	return is, err
}

// unlessAbsent returns nil if the error means that the bucket lacks the setting or the server lacks the feature.
// Any other error is returned unchanged.
func unlessAbsent(err error) error {
	r, is := errors.AsType[*errorResponse](err)
	if is && (r.status == http.StatusNotFound && r.Code != "NoSuchBucket" || r.status == http.StatusNotImplemented) {
		return nil
	}
	return err
}
