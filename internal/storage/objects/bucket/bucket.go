package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"path"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
)

// pagesMax limits the pages of one listing, in case a server never reports the last page. Amazon returns 1,000
// names per page.
const pagesMax = objects.ListMax / 100

type store struct {
	settings config.Store
	env      env.Env
	keys     keySource
	client   *s3.Client
}

// Open returns the store for an S3 bucket. It neither connects nor loads credentials until the first call.
func Open(settings config.Store, e env.Env) (objects.Store, error) {
	transport, err := newTransport(settings.CAFile, e)
	if err != nil {
		return nil, err
	}
	options := s3.Options{
		HTTPClient:                 httpClient{transport},
		UsePathStyle:               settings.PathStyle,
		Retryer:                    aws.NopRetryer{},
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
		APIOptions:                 []func(*middleware.Stack) error{leaveEncodingUnsigned},
	}
	if settings.Endpoint != "" {
		options.BaseEndpoint = &settings.Endpoint
	}
	return &store{settings: settings, env: e, keys: keySourceOf(settings, e), client: s3.New(options)}, nil
}

func (s *store) key(name string) string { return path.Join(s.settings.Prefix, name) }

// prefix returns the S3 key prefix of the objects in the directory `dir`.
func (s *store) prefix(dir string) string { return strings.TrimPrefix(s.key(dir)+"/", "/") }

// Put implements objects.Store. It sends an MD5 checksum, because that is the only checksum that every server
// verifies.
func (s *store) Put(ctx context.Context, name string, content []byte) error {
	sum := md5.Sum(content)
	return s.try(ctx, "put", name, func(as signingKeys) error {
		in := &s3.PutObjectInput{Bucket: &s.settings.Bucket, Key: new(s.key(name)), Body: bytes.NewReader(content),
			ContentMD5: new(base64.StdEncoding.EncodeToString(sum[:]))}
		s.askToEncrypt(in)
		out, err := s.client.PutObject(ctx, in, as.apply)
		if err != nil {
			return s.explainPut(err)
		}
		return s.confirmEncrypted(out)
	})
}

// Get implements objects.Store.
func (s *store) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	content, err := s.get(ctx, name, from, most)
	if objects.CauseOf(err) == objects.Missing {
		if err := s.hasArchiveOf(ctx, name); err != nil {
			return nil, err
		}
	}
	return content, err
}

// hasArchiveOf returns an error if the archive that should contain `name` is not in the bucket. This distinguishes
// a missing object from a wrong prefix or a recreated bucket.
func (s *store) hasArchiveOf(ctx context.Context, name string) error {
	top, _, _ := strings.Cut(name, "/")
	marker := path.Join(top, objects.Marker)
	_, err := s.get(ctx, marker, 0, 1)
	if err == nil {
		return nil
	}
	if cause := objects.CauseOf(err); cause != objects.Missing && cause != objects.Failed && cause != objects.Throttled {
		return err
	}
	points, unlisted := s.page(ctx, path.Join(top, objects.PointsDir), nil)
	switch {
	case unlisted != nil || len(points.Contents) > 0:
		return unlisted
	case objects.CauseOf(err) == objects.Missing:
		return objects.Errorf(objects.NoStore, "%s does not have %s", s.settings.URL, marker)
	}
	return err
}

// List implements objects.Store.
func (s *store) List(ctx context.Context, dir string) ([]objects.Entry, error) {
	found := listing{prefix: s.prefix(dir), seen: map[objects.Entry]bool{}}
	var token *string
	for range pagesMax {
		page, err := s.page(ctx, dir, token)
		if err != nil {
			return nil, err
		}
		found.addPage(page)
		if len(found.entries) > objects.ListMax {
			break
		}
		if *page.IsTruncated {
			token = page.NextContinuationToken
			continue
		}
		if len(found.entries) == 0 && dir != "" {
			return nil, s.hasArchiveOf(ctx, dir)
		}
		return found.entries, nil
	}
	return nil, objects.Errorf(objects.Failed, "list %s: it has more than %d entries or %d pages", s.url(dir), objects.ListMax, pagesMax)
}

func (s *store) page(ctx context.Context, dir string, token *string) (page *s3.ListObjectsV2Output, err error) {
	err = s.try(ctx, "list", dir, func(as signingKeys) (err error) {
		page, err = s.client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &s.settings.Bucket, Prefix: new(s.prefix(dir)),
			Delimiter: new("/"), ContinuationToken: token}, as.apply)
		if err != nil {
			return err
		}
		switch next := aws.ToString(page.NextContinuationToken); {
		case page.IsTruncated == nil:
			return badResponse("it is not a listing")
		case *page.IsTruncated && (next == "" || next == aws.ToString(token)):
			return badResponse("it names no next page, although there is one")
		}
		return nil
	})
	return page, err
}

// listing collects the entries of a paged listing without duplicates. Some servers repeat a directory that
// continues on the next page.
type listing struct {
	prefix  string
	entries []objects.Entry
	seen    map[objects.Entry]bool
}

func (l *listing) addPage(page *s3.ListObjectsV2Output) {
	for _, object := range page.Contents {
		l.add(aws.ToString(object.Key), *cmp.Or(object.Size, new(int64(objects.SizeUnknown))))
	}
	for _, dir := range page.CommonPrefixes {
		l.add(aws.ToString(dir.Prefix), 0)
	}
}

func (l *listing) add(key string, size int64) {
	rest, isInside := strings.CutPrefix(key, l.prefix)
	var e objects.Entry
	e.Name, _, e.IsDir = strings.Cut(rest, "/")
	if isInside && e.Name != "" && !l.seen[e] { // web consoles create a folder as an object with an empty name
		l.seen[e] = true
		if !e.IsDir {
			e.Size = size
		}
		l.entries = append(l.entries, e)
	}
}

func (s *store) url(name string) string { return "s3://" + path.Join(s.settings.Bucket, s.key(name)) }
