package azure

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"net/http"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
	"holdfast/internal/storage/permit"
)

type store struct {
	httpstore.Reader
	env    env.Env
	logins *logins
}

// Opener opens stores in Azure Blob Storage.
type Opener struct {
	Getenv func(string) string // Getenv supplies the environment variables of workload identity.
}

// Open returns the store for a container. It neither connects nor reads the credentials file or any environment
// variable until the first call.
func (o Opener) Open(settings config.Store, e env.Env) (objects.Store, error) {
	transport, err := service.NewTransport(settings.CAFile, e)
	if err != nil {
		return nil, err
	}
	s := &store{env: e, logins: &logins{settings: settings, env: e, getenv: o.Getenv, transport: transport}}
	s.Reader = httpstore.Reader{Location: httpstore.Location{Root: config.AzureScheme + settings.Azure.Container, Prefix: settings.Prefix},
		Download: s.download, ListPage: s.listPage}
	if settings.CredentialsFile == "" && !settings.FromEnvironment {
		if _, err := s.logins.current(); err != nil {
			return nil, objects.Errorf(objects.NoSettings, "%v", err)
		}
	}
	return s, nil
}

// try repeats a request with the current credentials until it succeeds or the failure is final.
func (s *store) try(ctx context.Context, verb, name string, request func(*container.Client) error) error {
	var as login
	return httpstore.Retry(ctx, s.env, verb+" "+s.URL(name), func() (err error) {
		if as, err = s.logins.current(); err != nil {
			return err
		}
		return request(as.client)
	}, func(err error) httpstore.Diagnosis {
		v := diagnose(err)
		v.Text = as.hide(v.Text)
		return v
	})
}

// Put implements objects.Store. Azure verifies the MD5 checksum before it stores the blob.
func (s *store) Put(ctx context.Context, name string, content []byte) error {
	sum, isImmutable := md5.Sum(content), false
	err := s.try(ctx, "put", name, func(c *container.Client) error {
		out, err := c.NewBlockBlobClient(s.Key(name)).Upload(ctx, streaming.NopCloser(bytes.NewReader(content)),
			&blockblob.UploadOptions{TransactionalValidation: blob.TransferValidationTypeMD5(sum[:])})
		if err == nil && out.ETag == nil {
			return httpstore.NoETag
		}
		r, is := errors.AsType[*errorResponse](err)
		isImmutable = is && r.diagnose() == immutable
		return err
	})
	if isImmutable {
		return s.UnlessStored(ctx, name, content, err)
	}
	return err
}

func (s *store) download(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	d := httpstore.NewDownload(s.env.Clock, from, most)
	err := s.try(ctx, "get", name, func(c *container.Client) error {
		return d.Attempt(ctx, func(ctx context.Context, from, count int64) (*httpstore.Part, error) {
			out, err := c.NewBlobClient(s.Key(name)).DownloadStream(ctx,
				&blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: from, Count: count}})
			if r, is := errors.AsType[*errorResponse](err); is && r.status == http.StatusRequestedRangeNotSatisfiable {
				return nil, nil
			}
			return &httpstore.Part{ContentRange: out.ContentRange, ContentLength: out.ContentLength, Body: out.Body}, err
		})
	})
	return d.Content(), err
}

func (s *store) listPage(ctx context.Context, dir, token string) (page httpstore.Page, err error) {
	options := &container.ListBlobsHierarchyOptions{Prefix: new(s.KeyPrefix(dir))}
	if token != "" {
		options.Marker = &token
	}
	err = s.try(ctx, "list", dir, func(c *container.Client) error {
		out, err := c.NewListBlobsHierarchyPager("/", options).NextPage(ctx)
		switch {
		case err != nil:
			return err
		case out.Segment == nil || out.NextMarker == nil:
			return httpstore.BadResponse("it is not a listing")
		case token != "" && *out.NextMarker == token:
			return httpstore.BadResponse("it names the same page as the next one")
		}
		page = httpstore.Page{Entries: entriesOf(out.Segment), Next: *out.NextMarker}
		return nil
	})
	return page, err
}

func entriesOf(segment *container.BlobHierarchyListSegment) (all []objects.Entry) {
	for _, item := range segment.BlobItems {
		e := objects.Entry{Name: *cmp.Or(item.Name, new("")), Size: objects.SizeUnknown}
		if item.Properties != nil && item.Properties.ContentLength != nil {
			e.Size = *item.Properties.ContentLength
		}
		all = append(all, e)
	}
	for _, dir := range segment.BlobPrefixes {
		all = append(all, objects.Entry{Name: *cmp.Or(dir.Name, new("")), IsDir: true})
	}
	return all
}

// Delete implements objects.Store.
func (s *store) Delete(ctx context.Context, allowed permit.Objects, name string) error {
	if err := allowed.Allow(name); err != nil {
		return err
	}
	return s.deleteOne(ctx, name)
}

// DeleteAll implements objects.Store. It deletes each blob with its own request.
func (s *store) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return objects.InBatches(allowed, names, func(batch []string) (int, error) { return s.DeleteConcurrently(ctx, batch, s.deleteOne) })
}

func (s *store) deleteOne(ctx context.Context, name string) error {
	err := s.try(ctx, "delete", name, func(c *container.Client) error {
		_, err := c.NewBlobClient(s.Key(name)).Delete(ctx, nil)
		return err
	})
	if objects.CauseOf(err) == objects.Missing {
		return nil
	}
	return err
}
