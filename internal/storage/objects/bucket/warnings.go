package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// Warnings implements objects.Warner.
func (s *store) Warnings(ctx context.Context) (warnings []string) {
	rules, err := s.rules(ctx)
	if err != nil {
		return []string{"the bucket's lifecycle rules cannot be read, and one may delete backups; allow s3:GetLifecycleConfiguration, " +
			"or look yourself: " + err.Error()}
	}
	dropsVersions := false
	for _, r := range rules {
		ours, its := s.prefix(""), prefixOf(r)
		if r.Status != types.ExpirationStatusEnabled || needsTag(r) || !strings.HasPrefix(ours, its) && !strings.HasPrefix(its, ours) {
			continue
		}
		if harm := harmOf(r); harm != "" {
			warnings = append(warnings, printable(fmt.Sprintf("the bucket's lifecycle rule %q %s, also those that the newest restore "+
				"point needs; remove it, or keep it away from %s", aws.ToString(r.ID), harm, s.url(""))))
		}
		dropsVersions = dropsVersions || r.NoncurrentVersionExpiration != nil && strings.HasPrefix(ours, its)
	}
	if dropsVersions {
		return warnings
	}
	switch versioned, err := s.isVersioned(ctx); {
	case err != nil:
		warnings = append(warnings, "the bucket may keep deleted objects as versions; allow s3:GetBucketVersioning, or look yourself: "+
			err.Error())
	case versioned:
		warnings = append(warnings, "the bucket has versioning, so expired backups stay in it for ever; add a lifecycle rule that "+
			"expires noncurrent versions")
	}
	return warnings
}

func (s *store) rules(ctx context.Context) (rules []types.LifecycleRule, err error) {
	err = s.try(ctx, "ask", "", func(as login) error {
		out, err := s.client.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &s.settings.Bucket},
			as.apply)
		if err == nil {
			rules = out.Rules
		}
		return unlessAbsent(err)
	})
	return rules, err
}

func (s *store) isVersioned(ctx context.Context) (is bool, err error) {
	err = s.try(ctx, "ask", "", func(as login) error {
		out, err := s.client.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &s.settings.Bucket}, as.apply)
		is = err == nil && out.Status == types.BucketVersioningStatusEnabled
		return unlessAbsent(err)
	})
	return is, err
}

// unlessAbsent is nil where the bucket has no such setting, or the server no such feature.
func unlessAbsent(err error) error {
	r, is := errors.AsType[*refusal](err)
	if is && (r.status == http.StatusNotFound && r.Code != "NoSuchBucket" || r.status == http.StatusNotImplemented) {
		return nil
	}
	return err
}

func prefixOf(r types.LifecycleRule) string {
	prefix := r.Prefix //nolint:staticcheck // old rules still have it there
	if f := r.Filter; f != nil {
		prefix = cmp.Or(f.Prefix, prefix)
		if f.And != nil {
			prefix = cmp.Or(f.And.Prefix, prefix)
		}
	}
	return aws.ToString(prefix)
}

// needsTag reports a rule that matches none of our objects, which have no tags.
func needsTag(r types.LifecycleRule) bool {
	f := r.Filter
	return f != nil && (f.Tag != nil && aws.ToString(f.Tag.Key) != "" || f.And != nil && len(f.And.Tags) > 0)
}

func harmOf(r types.LifecycleRule) string {
	freezes := func(t types.Transition) bool {
		return t.StorageClass == types.TransitionStorageClassGlacier || t.StorageClass == types.TransitionStorageClassDeepArchive
	}
	switch {
	case r.Expiration != nil && (aws.ToInt32(r.Expiration.Days) > 0 || r.Expiration.Date != nil):
		return "deletes old objects"
	case slices.ContainsFunc(r.Transitions, freezes):
		return "moves old objects to a class that cannot be read at once"
	}
	return ""
}
