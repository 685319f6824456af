package bucket

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
	"holdfast/internal/storage/permit"
)

// deleted is the result code that stands for a successfully deleted key in a batch deletion.
const deleted = ""

// Delete implements objects.Store.
func (s *store) Delete(ctx context.Context, allowed permit.Objects, name string) error {
	if err := allowed.Allow(name); err != nil {
		return err
	}
	return s.deleteOne(ctx, name)
}

func (s *store) deleteOne(ctx context.Context, name string) error {
	err := s.try(ctx, "delete", name, func(as signingKeys) error {
		_, err := s.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.settings.Bucket, Key: new(s.Key(name))}, as.apply)
		return err
	})
	if objects.CauseOf(err) == objects.Missing { // Google Cloud Storage returns an error for an object that is already gone
		return nil
	}
	return err
}

// DeleteAll implements objects.Store.
func (s *store) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return objects.InBatches(allowed, names, func(batch []string) (int, error) { return s.deleteBatch(ctx, batch) })
}

// deleteBatch deletes objects with one batch request, and trusts only the results that the response gives per key.
// Objects that were neither deleted nor denied are then deleted individually.
func (s *store) deleteBatch(ctx context.Context, names []string) (gone int, refused error) {
	codes, err := s.requestBatchDelete(ctx, names)
	if err != nil {
		return 0, err
	}
	var open []string
	for _, name := range names {
		switch code, isAnswered := codes[s.Key(name)]; {
		case isAnswered && (code == deleted || code == "NoSuchKey"):
			gone++
		case code == "AccessDenied":
			refused = cmp.Or[error](refused, objects.Errorf(objects.Denied, "delete %s: %s (%s)", s.URL(name), accessDenied.Text, code))
		default:
			open = append(open, name)
		}
	}
	n, err := s.DeleteConcurrently(ctx, open, s.deleteOne)
	return gone + n, cmp.Or(err, refused)
}

// requestBatchDelete sends one DeleteObjects request and returns the result code for each key. The map is empty if
// the batch is small, or if the server does not accept batch deletions.
func (s *store) requestBatchDelete(ctx context.Context, names []string) (map[string]string, error) {
	codes := map[string]string{}
	if len(names) <= httpstore.DeletionsAtOnce/2 { // so few objects are deleted just as fast individually
		return codes, nil
	}
	batch := &types.Delete{}
	for _, name := range names {
		batch.Objects = append(batch.Objects, types.ObjectIdentifier{Key: new(s.Key(name))})
	}
	err := s.try(ctx, "delete", names[0], func(as signingKeys) error {
		out, err := s.client.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: &s.settings.Bucket, Delete: batch}, as.apply, withMD5)
		if err != nil {
			return unlessDeclined(err)
		}
		for _, d := range out.Deleted {
			codes[aws.ToString(d.Key)] = deleted
		}
		for _, e := range out.Errors {
			codes[aws.ToString(e.Key)] = cmp.Or(aws.ToString(e.Code), "InternalError")
		}
		return nil
	})
	return codes, err
}

// unlessDeclined returns nil if the error may only mean that a server, proxy or policy rejects batch deletions. Any
// other error is returned unchanged.
func unlessDeclined(err error) error {
	r, is := errors.AsType[*errorResponse](err)
	if is && r.diagnose().IsFinal() && (r.status/100 == 4 || r.status == http.StatusNotImplemented) {
		return nil
	}
	return err
}

// withMD5 replaces the SDK's default checksum with MD5, which every server supports. A batch deletion must carry a
// checksum.
func withMD5(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
		// Ignore errors, because another SDK version may lack some of these middlewares.
		_, _ = stack.Initialize.Remove("AWSChecksum:SetupInputContext")
		_, _ = stack.Build.Remove("AWSChecksum:RequestMetricsTracking")
		_, _ = stack.Finalize.Remove("AWSChecksum:ComputeInputPayloadChecksum")
		_, _ = stack.Finalize.Remove("addInputChecksumTrailer")
		return smithyhttp.AddContentChecksumMiddleware(stack)
	})
}
