package objectstest

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// S3 is a mock of an S3 server with one bucket, "backups". It checks no credentials.
type S3 struct {
	Host     string // Host is the server's name, before which a request may put the bucket's.
	PageSize int    // PageSize is the number of keys on a page of a listing.
	Objects  map[string][]byte
	Locked   map[string]string // Locked has the keys that cannot be deleted, and their error codes in a batch.

	mu sync.Mutex
}

// ServeHTTP implements http.Handler.
func (s *S3) ServeHTTP(p http.ResponseWriter, q *http.Request) {
	bucket, key, _ := strings.Cut(q.URL.Path[1:], "/")
	if name, isHost := strings.CutSuffix(q.Host, "."+s.Host); isHost {
		bucket, key = name, q.URL.Path[1:]
	}
	body, _ := io.ReadAll(q.Body) // A read error shows up as a checksum mismatch.
	sum := md5.Sum(body)
	s.mu.Lock()
	content, has := s.Objects[key]
	s.mu.Unlock()
	switch {
	case bucket != "backups":
		refuse(p, 404, "NoSuchBucket")
	case (q.Method == http.MethodPut || len(body) > 0) &&
		q.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]):
		refuse(p, 400, "BadDigest")
	case q.Method == http.MethodPut:
		s.change(func() { s.Objects[key] = body })
		p.Header().Set("ETag", fmt.Sprintf(`"%x"`, sum))
	case q.Method == http.MethodPost:
		s.deleteBatch(p, body)
	case q.Method == http.MethodDelete && s.Locked[key] != "":
		refuse(p, 403, "AccessDenied")
	case q.Method == http.MethodDelete:
		s.change(func() { delete(s.Objects, key) })
		p.WriteHeader(http.StatusNoContent)
	case key == "":
		s.change(func() { s.listPage(p, q, slices.Sorted(maps.Keys(s.Objects))) })
	case !has:
		refuse(p, 404, "NoSuchKey")
	case len(content) == 0:
		refuse(p, 416, "InvalidRange")
	default:
		http.ServeContent(p, q, "", time.Time{}, bytes.NewReader(content))
	}
}

func (s *S3) deleteBatch(p http.ResponseWriter, body []byte) {
	var batch struct {
		Keys []string `xml:"Object>Key"`
	}
	if xml.Unmarshal(body, &batch) != nil || len(batch.Keys) > 1000 {
		refuse(p, 400, "MalformedXML")
		return
	}
	fmt.Fprint(p, "<DeleteResult>")
	for _, key := range batch.Keys {
		if code := s.Locked[key]; code != "" {
			fmt.Fprintf(p, "<Error><Key>%s</Key><Code>%s</Code></Error>", html.EscapeString(key), code)
			continue
		}
		s.change(func() { delete(s.Objects, key) })
		fmt.Fprintf(p, "<Deleted><Key>%s</Key></Deleted>", html.EscapeString(key))
	}
	fmt.Fprint(p, "</DeleteResult>")
}

func (s *S3) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// listPage writes one page of a listing. It pages by keys, so the same directory can appear on two pages.
func (s *S3) listPage(p http.ResponseWriter, q *http.Request, keys []string) {
	query := q.URL.Query()
	keys = slices.DeleteFunc(keys, func(key string) bool {
		return !strings.HasPrefix(key, query.Get("prefix")) || key <= query.Get("continuation-token")
	})
	fmt.Fprintf(p, "<ListBucketResult><IsTruncated>%t</IsTruncated>", len(keys) > s.PageSize)
	if len(keys) > s.PageSize {
		keys = keys[:s.PageSize]
		fmt.Fprintf(p, "<NextContinuationToken>%s</NextContinuationToken>", keys[s.PageSize-1])
	}
	for _, key := range keys {
		if dir, _, isDir := strings.Cut(key[len(query.Get("prefix")):], "/"); isDir && query.Get("delimiter") == "/" {
			fmt.Fprintf(p, "<CommonPrefixes><Prefix>%s%s/</Prefix></CommonPrefixes>", query.Get("prefix"), dir)
		} else {
			fmt.Fprintf(p, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, len(s.Objects[key]))
		}
	}
	fmt.Fprint(p, "</ListBucketResult>")
}

func refuse(p http.ResponseWriter, status int, code string) {
	p.WriteHeader(status)
	fmt.Fprintf(p, "<Error><Code>%s</Code><Message></Message></Error>", code)
}
