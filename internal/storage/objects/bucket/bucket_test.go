package bucket

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
	"holdfast/tests/harness/objectstest"
)

func TestConforms(t *testing.T) {
	for _, prefix := range []string{"", "prod", "two levels/a+b"} {
		t.Run(prefix, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.settings.Prefix = prefix
				if prefix != "" {
					w.objects[prefix+"/"] = nil // a folder object, as web consoles create
					w.objects[prefix+"-other/"+objects.Marker] = nil
				}
				objectstest.Conform(t, w.open(), 5*pageSize)
			})
		})
	}
}

func TestBucketInHostName(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.serve("backups."+storeHost+":80", &http.Server{Handler: w})
		w.settings.PathStyle, w.own = false, w.own[1:]
		objectstest.Has(t, w.begun(), chunk, []byte("0123456789"))
	})
}

func TestRequestsSuitEveryServer(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.open()
		objectstest.Put(t, s, chunk, []byte("x"))
		objectstest.Has(t, s, chunk, []byte("x"))
		for _, q := range w.seen() {
			signed := q.Header.Get("Authorization")
			if !strings.Contains(signed, accessKey+"/20000101/us-east-1/s3/") || strings.Contains(signed, "accept-encoding") ||
				strings.Contains(strings.ToLower(fmt.Sprint(q.Header)), "checksum") || q.Header.Get("Accept-Encoding") != "identity" {
				t.Errorf("%s has the headers %v", q.Method, q.Header)
			}
		}
	})
}

// calls returns one call for each of the four store operations.
func calls(t *testing.T, s objects.Store) map[string]func() error {
	return map[string]func() error{
		"put":    func() error { return s.Put(t.Context(), chunk+"b", []byte("x")) },
		"get":    func() error { _, err := s.Get(t.Context(), chunk, 0, 5); return err },
		"list":   func() error { _, err := s.List(t.Context(), objectstest.Archive); return err },
		"delete": func() error { return s.Delete(t.Context(), objectstest.Permit(t), chunk+"c") },
	}
}

func TestRefusals(t *testing.T) {
	const final, repeated = false, true
	for name, c := range map[string]struct {
		answer  http.HandlerFunc
		cause   objects.Cause
		says    string
		repeats bool
	}{
		"no bucket":  {refuse(404, "NoSuchBucket", ""), objects.NoStore, "create it", final},
		"web server": {reply(404, "<html>Not here"), objects.NoStore, "archive.s3.endpoint", final},
		"region in a header": {refuse(301, "PermanentRedirect", "", "X-Amz-Bucket-Region", "eu-west-1"), objects.NoSettings,
			"archive.s3.region=eu-west-1", final},
		"region in the body": {reply(400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>garage</Region></Error>"),
			objects.NoSettings, "archive.s3.region=garage", final},
		"redirect":      {reply(302, "", "Location", "/elsewhere"), objects.NoSettings, "redirects", final},
		"wrong key":     {refuse(403, "InvalidAccessKeyId", "no "+accessKey), objects.Denied, "does not know the access key", final},
		"wrong secret":  {refuse(403, "SignatureDoesNotMatch", secretKey), objects.Denied, "the secret is not", final},
		"old token":     {refuse(400, "ExpiredToken", ""), objects.Denied, "renew", final},
		"clock":         {refuse(403, "RequestTimeTooSkewed", ""), objects.Denied, "clocks", final},
		"rights":        {refuse(403, "AccessDenied", "two\nlines"), objects.Denied, "s3:ListBucket", final},
		"Glacier":       {refuse(403, "InvalidObjectState", ""), objects.Denied, "lifecycle rule", final},
		"MinIO full":    {refuse(507, "XMinioStorageFull", ""), objects.Full, "give it room", final},
		"MinIO quota":   {refuse(400, "XMinioAdminBucketQuotaExceeded", ""), objects.Full, "quota", final},
		"Ceph quota":    {refuse(403, "QuotaExceeded", ""), objects.Full, "quota", final},
		"Garage quota":  {refuse(403, "AccessDenied", "Forbidden: Bucket size quota is reached"), objects.Full, "quota", final},
		"507":           {reply(507, ""), objects.Full, "give it room", final},
		"413":           {reply(413, ""), objects.Failed, "proxy", final},
		"501":           {refuse(501, "NotImplemented", ""), objects.Failed, "NotImplemented", final},
		"slow down":     {refuse(503, "SlowDown", ""), objects.Throttled, "SlowDown", repeated},
		"503":           {reply(503, ""), objects.Throttled, "overloaded", repeated},
		"429":           {reply(429, ""), objects.Throttled, "limits", repeated},
		"500":           {refuse(500, "InternalError", ""), objects.Failed, "its own log", repeated},
		"error in 200":  {refuse(200, "InternalError", secretKey), objects.Failed, "200 InternalError", repeated},
		"after spaces":  {reply(200, " \n<?xml version='1.0'?> <Error><Code>NoSuchKey</Code></Error>"), objects.Failed, "200", repeated},
		"502":           {reply(502, "<html>"), objects.Unreachable, "proxy", repeated},
		"digest":        {refuse(400, "BadDigest", ""), objects.Failed, "altered", repeated},
		"slow request":  {refuse(400, "RequestTimeout", ""), objects.Unreachable, "too slowly", repeated},
		"no reply":      {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, objects.Unreachable, "broke", repeated},
		"silence":       {func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() }, objects.Hangs, "silent", repeated},
		"endless words": {refuse(403, "AccessDenied", strings.Repeat("x", 1<<20)), objects.Denied, "403", final},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				for verb, call := range calls(t, w.begun()) {
					w.fail(100, c.answer)
					began := time.Now()
					fails(t, call(), c.cause, c.says)
					// net/http retries a request once more if it was sent on an idle connection.
					if n := len(w.seen()); n > 1 != c.repeats || n > httpstore.AttemptsMax+1 || time.Since(began) > objects.SilenceLimit {
						t.Errorf("%s was tried %d times in %v", verb, n, time.Since(began))
					}
					if c.repeats {
						w.fail(1, c.answer)
						must(t, call())
						w.seen()
					}
				}
			})
		})
	}
}

func TestUnreachableIsNamedSoon(t *testing.T) {
	for name, fault := range map[string]func(*vnet.Mem, string){"refused": (*vnet.Mem).Kill, "dropped": (*vnet.Mem).PowerOff} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				fault(w.net, storeHost)
				for verb, call := range calls(t, w.open()) {
					began := time.Now()
					fails(t, call(), objects.Unreachable, "check that the store runs")
					if took := time.Since(began); took > 11*time.Second {
						t.Errorf("%s took %v", verb, took)
					}
				}
			})
		})
	}
}

func TestCallEndsWithItsContext(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.fail(100, refuse(503, "SlowDown", ""))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		if err := w.open().Put(ctx, chunk, nil); err == nil || time.Since(began) != time.Second {
			t.Errorf("got error %v after %v", err, time.Since(began))
		}
	})
}

func TestSlowLineIsNoSilence(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.begun()
		w.fail(1, func(p http.ResponseWriter, _ *http.Request) {
			p.Header().Set("Content-Length", "5")
			for i := range 5 {
				time.Sleep(9 * time.Second) // just below the first idle timeout of a download
				fmt.Fprint(p, i)
				p.(http.Flusher).Flush()
			}
		})
		objectstest.Has(t, s, chunk, []byte("01234"))
	})
}

func TestGetNeverReturnsOtherBytes(t *testing.T) {
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		cause  objects.Cause
	}{
		"Range is ignored":  {reply(200, "0123456789"), ""},
		"more than asked":   {reply(206, "23456789", "Content-Range", "bytes 2-9/10"), ""},
		"cut short":         {reply(206, "45", "Content-Range", "bytes 4-7/10", "Content-Length", "4"), objects.Unreachable},
		"short, and proper": {reply(206, "45", "Content-Range", "bytes 4-7/10"), objects.Unreachable},
		"whole, cut short":  {reply(200, "012", "Content-Length", "10"), objects.Unreachable},
		"a smaller range":   {reply(206, "45", "Content-Range", "bytes 4-5/10"), objects.Failed},
		"a later range":     {reply(206, "5678", "Content-Range", "bytes 5-8/10"), objects.Failed},
		"no length":         {reply(200, "012345", "Transfer-Encoding", "chunked"), objects.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				s := w.begun()
				for times, cause := range map[int]objects.Cause{100: c.cause, 1: ""} {
					w.fail(times, c.answer)
					got, err := s.Get(t.Context(), chunk, 4, 4)
					if objectstest.Fails(t, err, cause); err == nil && string(got) != "4567" {
						t.Errorf("got %q", got)
					}
				}
			})
		})
	}
}

func TestListingIsWholeOrFails(t *testing.T) {
	const open = "<ListBucketResult><IsTruncated>true</IsTruncated>"
	for name, answer := range map[string]http.HandlerFunc{
		"a web page":     reply(200, "<html><body>Welcome</body></html>"),
		"nothing":        reply(200, ""),
		"half a page":    reply(200, "<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>prod/arch"),
		"no next page":   reply(200, open+"</ListBucketResult>"),
		"the same again": reply(200, open+"<NextContinuationToken>a</NextContinuationToken></ListBucketResult>"),
		"a failure":      refuse(500, "InternalError", ""),
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				s := w.begun()
				for i := range 3 * pageSize {
					objectstest.Put(t, s, fmt.Sprint(objectstest.Archive, "/points/", i), nil)
				}
				w.fail(1, w.answer, answer) // fail the second page once
				if all, err := s.List(t.Context(), objectstest.Archive+"/points"); name != "the same again" && len(all) != 3*pageSize {
					t.Errorf("got %d names and error %v", len(all), err)
				}
				w.fail(100, answer)
				_, err := s.List(t.Context(), objectstest.Archive+"/points")
				objectstest.Fails(t, err, objects.Failed)
			})
		})
	}
}

func TestDeleteOfMissingObjectAtGoogle(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.fail(1, refuse(404, "NoSuchKey", ""))
		must(t, w.open().Delete(t.Context(), objectstest.Permit(t), chunk))
	})
}

func TestUploadNeedsAnETag(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.begun()
		w.fail(100, reply(200, ""))
		fails(t, s.Put(t.Context(), chunk+"b", []byte("x")), objects.Failed, "ETag")
		w.fail(1, reply(200, "<html>Welcome</html>"))
		objectstest.Put(t, s, chunk+"b", []byte("x"))
		objectstest.Has(t, s, chunk+"b", []byte("x"))
	})
}

func TestRepeatedUploadToALockedBucket(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.begun()
		for content, cause := range map[string]objects.Cause{"0123456789": "", "012345678": objects.Denied} {
			w.fail(1, refuse(403, "RetentionPolicyNotMet", ""))
			objectstest.Fails(t, s.Put(t.Context(), chunk, []byte(content)), cause)
		}
	})
}

func TestEmptyPageIsNoEmptyStore(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.objects["prod/"+objectstest.Archive+"/points/1"] = nil
		w.fail(1, w.answer, w.answer, // The chunk and the marker are missing.
			reply(200, "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>"+
				"</ListBucketResult>"))
		_, err := w.open().Get(t.Context(), chunk, 0, 1)
		objectstest.Fails(t, err, objects.Missing)
	})
}

func TestTLS(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		certificate, ca := certificateOf(t, storeHost)
		w.serve(storeHost+":443", &http.Server{Handler: w, TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate}},
			ErrorLog: log.New(io.Discard, "", 0)})
		w.settings.Endpoint, w.settings.CAFile = "https://"+storeHost, "ca.pem"
		_, err := Open(w.settings, w.env())
		fails(t, err, objects.NoSettings, "archive.s3.ca.file")

		_, other := certificateOf(t, storeHost)
		must(t, vfs.WriteFile(w.disk, "ca.pem", other))
		fails(t, w.open().Put(t.Context(), chunk, nil), objects.NoSettings, "archive.s3.ca.file")

		must(t, vfs.WriteFile(w.disk, "ca.pem", ca))
		objectstest.Has(t, w.begun(), chunk, []byte("0123456789"))

		w.settings.Endpoint += ":80"
		fails(t, w.open().Put(t.Context(), chunk, nil), objects.NoSettings, "http://")
	})
}

func TestWarnings(t *testing.T) {
	rule := func(inside string) http.HandlerFunc {
		return reply(200, "<LifecycleConfiguration><Rule><ID>r</ID>"+inside+"</Rule></LifecycleConfiguration>")
	}
	const on, expires = "<Status>Enabled</Status>", "<Expiration><Days>30</Days></Expiration>"
	const markers = "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"
	keeps := func(n string) string {
		return "<NoncurrentVersionExpiration><NewerNoncurrentVersions>" + n + "</NewerNoncurrentVersions></NoncurrentVersionExpiration>"
	}
	moves := func(class string) string {
		return "<Transition><StorageClass>" + class + "</StorageClass></Transition>"
	}
	and := func(prefix string) string {
		return "<Filter><And><Prefix>" + prefix + "</Prefix><Tag><Key>k</Key></Tag></And></Filter>"
	}
	none, plain := refuse(404, "NoSuchLifecycleConfiguration", ""), reply(200, "<VersioningConfiguration/>")
	versioned := reply(200, "<VersioningConfiguration>"+on+"</VersioningConfiguration>")
	for name, c := range map[string]struct {
		rules, versions http.HandlerFunc
		says            string
	}{
		"no rules":       {none, plain, ""},
		"none at Garage": {reply(404, ""), plain, "Garage"},
		"another 404":    {refuse(404, "NoSuchKey", ""), plain, "rules cannot be read"},
		"versions 404":   {none, reply(404, "<html>"), "may keep deleted objects"},
		"no such thing":  {reply(501, ""), reply(501, ""), ""},
		"expiry":         {rule(on + expires), plain, "deletes old objects"},
		"inside":         {rule(on + expires + "<Filter><Prefix>prod/a</Prefix></Filter>"), plain, "deletes old objects"},
		"elsewhere":      {rule(on + expires + "<Filter><Prefix>prod-logs/</Prefix></Filter>"), plain, ""},
		"old form":       {rule(on + expires + "<Prefix>logs/</Prefix>"), plain, ""},
		"tagged":         {rule(on + expires + "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>"), plain, "by tag is not"},
		"by size":        {rule(on + expires + "<Filter><ObjectSizeLessThan>9</ObjectSizeLessThan></Filter>"), plain, "deletes old"},
		"and":            {rule(on + expires + and("prod/")), plain, "by tag is not"},
		"and elsewhere":  {rule(on + expires + and("logs/")), plain, ""},
		"a tier":         {rule(on + moves("INTELLIGENT_TIERING")), plain, "not understood, because it has a transition"},
		"MinIO's":        {rule(on + "<AllVersionsExpiration><Days>3</Days></AllVersionsExpiration>"), plain, "AllVersionsExpiration"},
		"Google's":       {rule("<Action><Delete/></Action><Condition><Age>30</Age></Condition>"), plain, "deletes old objects"},
		"Google's old":   {rule("<Action><Delete/></Action><Condition><IsLive>false</IsLive></Condition>"), versioned, ""},
		"no status":      {rule(""), plain, "neither enabled"},
		"a listing":      {reply(200, "<ListBucketResult/>"), plain, "rules are not understood"},
		"no XML":         {reply(200, "{}"), plain, "rules are not understood"},
		"some versions":  {rule(on + "<NoncurrentVersionExpiration/>" + and("")), versioned, "for ever"},
		"disabled":       {rule("<Status>Disabled</Status>" + expires), plain, ""},
		"Glacier":        {rule(on + moves("GLACIER")), plain, "cannot be read at once"},
		"cheaper":        {rule(on + moves("STANDARD_IA")), plain, "archive.scrub.interval.ms"},
		"versions":       {none, versioned, "for ever"},
		"versions go":    {rule(on + "<NoncurrentVersionExpiration/>" + markers), versioned, ""},
		"markers stay":   {rule(on + "<NoncurrentVersionExpiration/>"), versioned, "ExpiredObjectDeleteMarker"},
		"newest stay":    {rule(on + keeps("3")), versioned, "without NewerNoncurrentVersions"},
		"none stays":     {rule(on + keeps("0") + markers), versioned, ""},
		"hidden rules":   {refuse(403, "AccessDenied", ""), plain, "s3:GetLifecycleConfiguration"},
		"hidden version": {none, refuse(403, "AccessDenied", ""), "s3:GetBucketVersioning"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.fail(1, c.rules, c.versions)
				got := w.open().(objects.Warner).Warnings(t.Context(), "")
				if len(got) != min(len(c.says), 1) || !strings.Contains(strings.Join(got, ""), c.says) {
					t.Errorf("got %q, want %q", got, c.says)
				}
			})
		})
	}
}

func TestRules(t *testing.T) {
	rule := func(inside string) http.HandlerFunc {
		return reply(200, "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status>"+inside+"</Rule></LifecycleConfiguration>")
	}
	const expires, deletes = "<Expiration><Days>30</Days></Expiration>", `the bucket's lifecycle rule "r" deletes old objects`
	none, plain := refuse(404, "NoSuchLifecycleConfiguration", ""), reply(200, "<VersioningConfiguration/>")
	versioned := reply(200, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	for name, c := range map[string]struct {
		rules, versions http.HandlerFunc
		want            objects.Rules
	}{
		"no rules":      {none, versioned, objects.Rules{}},
		"no versioning": {none, plain, objects.Rules{Unversioned: true}},
		"expiry":        {rule(expires), versioned, objects.Rules{Hazard: deletes}},
		"elsewhere":     {rule(expires + "<Prefix>logs/</Prefix>"), versioned, objects.Rules{}},
		"by size": {rule(expires + "<Filter><ObjectSizeLessThan>9</ObjectSizeLessThan></Filter>"), versioned,
			objects.Rules{Hazard: deletes}},
		"Glacier": {rule("<Transition><StorageClass>GLACIER</StorageClass></Transition>"), versioned,
			objects.Rules{Hazard: `the bucket's lifecycle rule "r" moves old objects to a class that cannot be read at once`}},
		"by tag":         {rule(expires + "<Filter><Tag><Key>k</Key></Tag></Filter>"), versioned, objects.Rules{Unchecked: "by tag"}},
		"no XML":         {reply(200, "{}"), versioned, objects.Rules{Unchecked: "not understood"}},
		"hidden version": {rule(expires), refuse(403, "", ""), objects.Rules{Hazard: deletes, Unchecked: "s3:GetBucketVersioning"}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.fail(1, c.rules, c.versions)
				got, err := objects.NewGuard(w.open(), w.env().Clock).Rules(t.Context(), "")
				if c.want.Unchecked != "" && strings.Contains(got.Unchecked, c.want.Unchecked) {
					got.Unchecked = c.want.Unchecked
				}
				if err != nil || got != c.want {
					t.Errorf("got %+v and error %v, want %+v", got, err, c.want)
				}
			})
		})
	}
	inWorld(t, func(t *testing.T, w *world) {
		w.fail(1, refuse(403, "AccessDenied", ""))
		_, err := w.open().(objects.RuleReader).Rules(t.Context(), "")
		fails(t, err, objects.Denied, "s3:GetLifecycleConfiguration")
	})
}

func FuzzJudgeRules(f *testing.F) {
	f.Add([]byte("<LifecycleConfiguration><Rule><ID>a&#10;b</ID><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>"))
	f.Add([]byte("<LifecycleConfiguration><Rule><Filter><And><Tag>k</Tag></And></Filter><Other/></Rule></LifecycleConfiguration>"))
	f.Add([]byte("<LifecycleConfiguration>" + googleRule("<Delete/>", "<MatchesSuffix>k</MatchesSuffix>") + "</LifecycleConfiguration>"))
	f.Fuzz(func(t *testing.T, document []byte) {
		got := checkRules(document, keysOf("prod/", ""), "s3://backups/prod").warnings
		isRules := bytes.Contains(document, []byte("LifecycleConfiguration"))
		if len(got) > warnedMax || !isRules && len(got) == 0 || strings.ContainsAny(strings.Join(got, ""), "\n\x1b") {
			t.Errorf("got %q", got)
		}
	})
}

func FuzzRefusal(f *testing.F) {
	f.Add(403, []byte("<Error><Code>AccessDenied</Code><Message>a&#10;b</Message></Error>"))
	f.Add(404, []byte("<html>"))
	f.Add(400, []byte("<Error><Code>InvalidRegion</Code><Region>r</Region></Error>"))
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		r := readErrorResponse(status, nil, bytes.NewReader(body)).(*errorResponse)
		if v := diagnose(r); v.Cause == "" || v.Cause.IsDamage() && r.Code != "NoSuchKey" ||
			strings.ContainsAny(httpstore.Printable(v.Text), "\n\x1b") {
			t.Errorf("got %+v", v)
		}
	})
}
