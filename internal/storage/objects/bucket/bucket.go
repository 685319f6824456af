package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
)

type store struct {
	httpstore.Reader
	settings config.Store
	env      env.Env
	keys     keySource
	client   *s3.Client
}

// Open returns the store for an S3 bucket. It neither connects nor loads credentials until the first call.
func Open(settings config.Store, e env.Env) (objects.Store, error) {
	transport, err := service.NewTransport(settings.CAFile, e)
	if err != nil {
		return nil, err
	}
	options := s3.Options{
		HTTPClient:                 httpstore.Client{Transport: transport, ReadError: readErrorResponse},
		UsePathStyle:               settings.PathStyle,
		Retryer:                    aws.NopRetryer{},
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
		APIOptions:                 []func(*middleware.Stack) error{leaveEncodingUnsigned},
	}
	if settings.Endpoint != "" {
		options.BaseEndpoint = &settings.Endpoint
	}
	s := &store{settings: settings, env: e, keys: keySourceOf(settings, e), client: s3.New(options)}
	s.Reader = httpstore.Reader{Location: httpstore.Location{Root: "s3://" + settings.Bucket, Prefix: settings.Prefix},
		Download: s.download, ListPage: s.listPage}
	return s, nil
}

// try repeats a request with the current credentials until it succeeds or the failure is final.
func (s *store) try(ctx context.Context, verb, name string, request func(signingKeys) error) error {
	var as signingKeys
	return httpstore.Retry(ctx, s.env, verb+" "+s.URL(name), func() (err error) {
		if as, err = s.keys.current(ctx); err != nil {
			return err
		}
		return request(as)
	}, func(err error) httpstore.Diagnosis {
		v := diagnose(err)
		v.Text = as.Hide(v.Text)
		return v
	})
}

// Put implements objects.Store. It sends an MD5 checksum, because that is the only checksum that every server
// verifies.
func (s *store) Put(ctx context.Context, name string, content []byte) error {
	sum, isLocked := md5.Sum(content), false
	err := s.try(ctx, "put", name, func(as signingKeys) error {
		in := &s3.PutObjectInput{Bucket: &s.settings.Bucket, Key: new(s.Key(name)), Body: bytes.NewReader(content),
			ContentMD5: new(base64.StdEncoding.EncodeToString(sum[:]))}
		s.askToEncrypt(in)
		out, err := s.client.PutObject(ctx, in, as.apply)
		if err != nil {
			r, is := errors.AsType[*errorResponse](err)
			isLocked = is && r.diagnose() == locked
			return s.explainPut(err)
		}
		if aws.ToString(out.ETag) == "" {
			return httpstore.NoETag
		}
		return s.confirmEncrypted(out)
	})
	if isLocked {
		return s.UnlessStored(ctx, name, content, err)
	}
	return err
}

func (s *store) download(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	d := httpstore.NewDownload(s.env.Clock, from, most)
	err := s.try(ctx, "get", name, func(as signingKeys) error {
		return d.Attempt(ctx, func(ctx context.Context, from, count int64) (*httpstore.Part, error) {
			out, err := s.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.settings.Bucket, Key: new(s.Key(name)),
				Range: new(fmt.Sprintf("bytes=%d-%d", from, from+count-1))}, as.apply)
			if r, is := errors.AsType[*errorResponse](err); is && r.status == http.StatusRequestedRangeNotSatisfiable {
				return nil, nil
			}
			if err != nil {
				return nil, err
			}
			return &httpstore.Part{ContentRange: out.ContentRange, ContentLength: out.ContentLength, Body: out.Body}, nil
		})
	})
	return d.Content(), err
}

func (s *store) listPage(ctx context.Context, dir, token string) (page httpstore.Page, err error) {
	in := &s3.ListObjectsV2Input{Bucket: &s.settings.Bucket, Prefix: new(s.KeyPrefix(dir)), Delimiter: new("/")}
	if token != "" {
		in.ContinuationToken = &token
	}
	err = s.try(ctx, "list", dir, func(as signingKeys) error {
		out, err := s.client.ListObjectsV2(ctx, in, as.apply)
		if err != nil {
			return err
		}
		switch next := aws.ToString(out.NextContinuationToken); {
		case out.IsTruncated == nil:
			return httpstore.BadResponse("it is not a listing")
		case *out.IsTruncated && (next == "" || next == token):
			return httpstore.BadResponse("it names no next page, although there is one")
		case *out.IsTruncated:
			page.Next = next
		}
		for _, object := range out.Contents {
			size := *cmp.Or(object.Size, new(int64(objects.SizeUnknown)))
			page.Entries = append(page.Entries, objects.Entry{Name: aws.ToString(object.Key), Size: size})
		}
		for _, dir := range out.CommonPrefixes {
			page.Entries = append(page.Entries, objects.Entry{Name: aws.ToString(dir.Prefix), IsDir: true})
		}
		return nil
	})
	return page, err
}
