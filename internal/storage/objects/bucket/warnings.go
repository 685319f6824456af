package bucket

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
)

// Warnings implements objects.Warner.
func (s *store) Warnings(ctx context.Context, archive string) []string {
	found, err := s.lifecycle(ctx, archive)
	if err != nil {
		return []string{"the bucket's lifecycle rules cannot be read, so make sure that none deletes backups: " + err.Error()}
	}
	switch versioned, err := s.isVersioned(ctx); {
	case found.dropsVersions && found.dropsMarkers:
	case err != nil:
		found.warn("the bucket may keep deleted objects as versions; allow s3:GetBucketVersioning, or look yourself: %v", err)
	case versioned && !found.dropsVersions:
		found.warn("the bucket has versioning, so expired backups stay in it for ever; add a lifecycle rule that expires all " +
			"noncurrent versions, without NewerNoncurrentVersions, and that removes expired delete markers")
	case versioned:
		found.warn("the bucket keeps a delete marker for each deleted object, which slows its listings; add a lifecycle rule with " +
			"ExpiredObjectDeleteMarker")
	}
	s.checkDefaultClass(ctx, archive, &found)
	return found.warnings
}

// Rules implements objects.RuleReader.
func (s *store) Rules(ctx context.Context, archive string) (objects.Rules, error) {
	found, unread := s.lifecycle(ctx, archive)
	if unread != nil && objects.CauseOf(unread) != objects.Failed {
		return objects.Rules{}, unread
	}
	versioned, err := s.isVersioned(ctx)
	if err != nil {
		found.unchecked = cmp.Or(found.unchecked,
			"the bucket's versioning was not checked, which needs s3:GetBucketVersioning: "+err.Error())
	}
	s.checkDefaultClass(ctx, archive, &found)
	return objects.Rules{Hazard: found.hazard, Unchecked: found.unchecked, Unversioned: err == nil && !versioned, Fee: found.fee}, unread
}

func (s *store) lifecycle(ctx context.Context, archive string) (lifecycle, error) {
	document, err := s.rules(ctx)
	if objects.CauseOf(err) == objects.Denied {
		err = objects.Errorf(objects.Denied, "%s denies access to them; allow s3:GetLifecycleConfiguration", s.URL(""))
	}
	if err != nil || document == nil {
		return lifecycle{}, err
	}
	return checkRules(document, keysOf(s.KeyPrefix(""), archive), s.URL("")), nil
}

// checkDefaultClass warns if the archive's marker is in a class with retrieval fees. At Google and R2, a bucket can give
// new objects such a class without any rule.
func (s *store) checkDefaultClass(ctx context.Context, archive string, found *lifecycle) {
	if archive == "" {
		return
	}
	in := &s3.ListObjectsV2Input{Bucket: &s.settings.Bucket, Prefix: new(s.Key(archive + "/" + objects.Marker))}
	_ = s.try(ctx, "list", archive, func(as signingKeys) error { // The check of the store reports listings that fail.
		out, err := s.client.ListObjectsV2(ctx, in, as.apply)
		if err == nil && len(out.Contents) > 0 && slices.Contains(feeClasses, string(out.Contents[0].StorageClass)) {
			found.warnOfFee("the bucket keeps objects in", string(out.Contents[0].StorageClass))
		}
		return err
	})
}

// unexplained404 is the diagnosis of a response that may come from a proxy, and so does not prove that there are no rules.
var unexplained404 = httpstore.Final(objects.Failed, "the store answers 404 without the code NoSuchLifecycleConfiguration. "+
	"Garage does that for a bucket without rules; there, add a harmless rule such as AbortIncompleteMultipartUpload")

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
		switch r, is := errors.AsType[*errorResponse](err); {
		case !is || r.status != http.StatusNotFound || r.Code == "NoSuchBucket":
			return unlessUnsupported(err)
		case r.Code == "NoSuchLifecycleConfiguration":
			return nil
		}
		return unexplained404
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
		return unlessUnsupported(err)
	})
	return is, err
}

// unlessUnsupported returns nil if the error means that the server lacks the feature. Any other error is
// returned unchanged.
func unlessUnsupported(err error) error {
	r, is := errors.AsType[*errorResponse](err)
	if is && r.status == http.StatusNotImplemented {
		return nil
	}
	return err
}
