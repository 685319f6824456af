package azure

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
	"holdfast/tests/harness/objectstest"
)

var everyLogin = map[string]func(*world){"key": func(*world) {}, "SAS": (*world).useSAS, "identity": (*world).useIdentity}

func TestConforms(t *testing.T) {
	for prefix, login := range map[string]string{"": "key", "prod": "identity", "two levels/a+b": "SAS"} {
		t.Run(login, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				everyLogin[login](w)
				w.settings.Prefix = prefix
				objectstest.Conform(t, w.open(), 3*pageSize)
			})
		})
	}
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
	const tooOld = "<Error><Code>AuthenticationFailed</Code><AuthenticationErrorDetail>Request date header too old" +
		"</AuthenticationErrorDetail></Error>"
	for name, c := range map[string]struct {
		answer  http.HandlerFunc
		cause   objects.Cause
		says    string
		repeats bool
	}{
		"no container": {refuse(404, "ContainerNotFound", ""), objects.NoStore, "create it", final},
		"web server":   {reply(404, "<html>Not here"), objects.NoStore, "archive.azure.endpoint", final},
		"redirect":     {reply(302, "", "Location", "/elsewhere"), objects.NoSettings, "redirects", final},
		"wrong key":    {refuse(403, "AuthenticationFailed", "no\nRequestId"), objects.Denied, "does not accept the credentials", final},
		"clock":        {reply(403, tooOld), objects.Denied, "clocks", final},
		"permissions":  {refuse(403, "AuthorizationPermissionMismatch", ""), objects.Denied, "Storage Blob Data Contributor", final},
		"challenge": {reply(401, "", "WWW-Authenticate", "Bearer authorization_uri=https://"+loginHost+"/other resource_id=other"),
			objects.Denied, "401", final},
		"archive tier": {reply(409, "", "x-ms-error-code", "BlobArchived"), objects.Denied, "lifecycle rule", final},
		"lease":        {refuse(412, "LeaseIdMissing", ""), objects.Denied, "a lease", final},
		"busy":         {refuse(503, "ServerBusy", ""), objects.Throttled, "ServerBusy", repeated},
		"500":          {refuse(500, "OperationTimedOut", ""), objects.Throttled, "OperationTimedOut", repeated},
		"other 500":    {refuse(500, "InternalError", ""), objects.Failed, "InternalError", repeated},
		"error in 200": {refuse(200, "BlobNotFound", ""), objects.Failed, "200 BlobNotFound", repeated},
		"checksum":     {refuse(400, "Md5Mismatch", ""), objects.Failed, "altered", repeated},
		"other 2xx":    {reply(203, "access-token"), objects.Failed, "unexpected status 203", repeated},
		"no reply":     {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, objects.Unreachable, "broke", repeated},
		"silence":      {func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() }, objects.Hangs, "silent", repeated},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.useIdentity()
				for verb, call := range calls(t, w.begun()) {
					w.fail(storeHost, 100, c.answer)
					began := time.Now()
					fails(t, call(), c.cause, c.says)
					// net/http retries a request once more if it was sent on an idle connection.
					if n := len(w.seen()); n > 1 != c.repeats || n > httpstore.AttemptsMax+1 || time.Since(began) > objects.SilenceLimit {
						t.Errorf("%s was tried %d times in %v", verb, n, time.Since(began))
					}
					if c.repeats {
						w.fail(storeHost, 1, c.answer)
						must(t, call())
						w.seen()
					}
				}
			})
		})
	}
}

func TestEchoedSecretsAreHidden(t *testing.T) {
	for name, use := range everyLogin {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				use(w)
				w.fail(storeHost, 1, func(p http.ResponseWriter, q *http.Request) {
					echo := fmt.Sprint(q.URL, " ", q.URL.Query().Get("sig"), " ", q.Header.Get("Authorization"))
					if name == "key" {
						echo += accountKey
					}
					refuse(400, "InvalidUri", echo)(p, q)
				})
				fails(t, w.open().Put(t.Context(), chunk, nil), objects.Failed, "[hidden]")
			})
		})
	}
}

func TestGetResumesWhereItBroke(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.begun()
		w.fail(storeHost, 1, reply(206, "23", "Content-Range", "bytes 2-7/10", "Content-Length", "6"))
		got, err := s.Get(t.Context(), chunk, 2, 6)
		if requests := w.seen(); err != nil || string(got) != "234567" || requests[1].Header.Get("X-Ms-Range") != "bytes=4-7" {
			t.Errorf("got %q and error %v", got, err)
		}
	})
}

func TestListingIsWholeOrFails(t *testing.T) {
	for name, answer := range map[string]string{
		"a web page":     "<html><body>Welcome</body></html>",
		"nothing":        "",
		"half a page":    "<EnumerationResults><Blobs><Blob><Name>prod/arch",
		"no end":         "<EnumerationResults><Blobs/></EnumerationResults>",
		"the same again": "<EnumerationResults><Blobs/><NextMarker>a</NextMarker></EnumerationResults>",
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				s := w.begun()
				w.fail(storeHost, 100, reply(200, answer))
				_, err := s.List(t.Context(), objectstest.Archive)
				fails(t, err, objects.Failed, "archive.azure.endpoint")
			})
		})
	}
	inWorld(t, func(t *testing.T, w *world) { // Azure may send an empty page that is not the last one.
		s := w.begun()
		w.fail(storeHost, 1, reply(200, "<EnumerationResults><Blobs/><NextMarker>a</NextMarker></EnumerationResults>"))
		if all, err := s.List(t.Context(), objectstest.Archive); err != nil || len(all) != 2 {
			t.Errorf("got %v and error %v", all, err)
		}
	})
}

func TestCredentialsFileIsReadAgain(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.settings.Azure.AccountKey, w.settings.CredentialsFile = "", "keys"
		s := w.open()
		fails(t, s.Put(t.Context(), chunk, nil), objects.NoSettings, "read archive.azure.credentials.file")
		w.write("keys", accountKey+"\n")
		objectstest.Put(t, s, chunk, nil)
		w.write("keys", "sp=rwdl&sig="+signature+"\n")
		time.Sleep(fileLife)
		objectstest.Put(t, s, chunk, nil)
		if got := w.seen(); !strings.HasPrefix(got[0].Header.Get("Authorization"), "SharedKey acme:") ||
			got[1].Header.Get("Authorization") != "" || got[1].URL.Query().Get("sig") != signature {
			t.Errorf("got the requests %v and %v", got[0], got[1])
		}
	})
}

func TestMalformedSecretsAreRefusedAtOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.settings.Azure.AccountKey = "AccountName=acme;AccountKey=" + accountKey
		_, err := w.tryOpen()
		fails(t, err, objects.NoSettings, "not a connection string")
		for _, token := range []string{accountKey, "https://" + storeHost + "/backups" + sasToken} {
			w.settings.Azure.AccountKey, w.settings.Azure.SASToken = "", token
			_, err = w.tryOpen()
			fails(t, err, objects.NoSettings, "archive.azure.sas.token has no SAS token")
		}
	})
}

func TestIdentity_RenewsItsToken(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.useIdentity()
		s := w.begun()
		w.write("token", "rotated")
		w.entra.Accepts.Store(new("rotated"))
		time.Sleep(time.Hour)
		objectstest.Put(t, s, chunk, nil)
		if got := w.seen(); !strings.HasSuffix(got[len(got)-1].Header.Get("Authorization"), ".access-token-2") {
			t.Errorf("%d tokens were issued, and the last request has %v", w.entra.Issued.Load(), got[len(got)-1].Header)
		}
	})
}

func TestIdentity_TokenServesUntilItExpires(t *testing.T) {
	for name, outage := range map[string]http.HandlerFunc{
		"503":     reply(503, ""),
		"a page":  reply(200, "<html><body>Maintenance</body></html>"),
		"silence": func(_ http.ResponseWriter, q *http.Request) { _ = q.ParseForm(); <-q.Context().Done() },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.useIdentity()
				s, expires := w.begun(), time.Now().Add(time.Hour)
				w.fail(loginHost, 1000, outage)
				for time.Until(expires) > time.Minute {
					objectstest.Put(t, s, chunk, nil)
					time.Sleep(20 * time.Second)
				}
				time.Sleep(2 * time.Minute)
				if err := s.Put(t.Context(), chunk, nil); err == nil || objects.CauseOf(err) == objects.Denied {
					t.Errorf("with an expired token, got the error %v, want one about the outage", err)
				}
			})
		})
	}
}

func TestIdentity_Failures(t *testing.T) {
	answers := func(h http.HandlerFunc) func(*world) { return func(w *world) { w.fail(loginHost, 100, h) } }
	for name, c := range map[string]struct {
		spoil func(*world)
		cause objects.Cause
		says  string
	}{
		"no variables": {func(w *world) { delete(w.variables, "AZURE_CLIENT_ID") }, objects.NoSettings, "azure.workload.identity/use"},
		"no file":      {func(w *world) { w.variables["AZURE_FEDERATED_TOKEN_FILE"] = "absent" }, objects.NoSettings, "read AZURE_FED"},
		"refused":      {func(w *world) { w.entra.Accepts.Store(new("other")) }, objects.Denied, "AADSTS700213"},
		"overloaded":   {answers(reply(429, podToken)), objects.Unreachable, "Microsoft Entra ID"},
		"failing":      {answers(reply(500, podToken)), objects.Unreachable, "Microsoft Entra ID"},
		"a web page":   {answers(reply(200, podToken)), objects.Failed, "no access token"},
		"silence":      {answers(func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() }), objects.Hangs, "Entra"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.useIdentity()
				c.spoil(w)
				began := time.Now()
				fails(t, w.open().Put(t.Context(), chunk, nil), c.cause, c.says)
				if n := len(w.seen()); n > httpstore.AttemptsMax+1 || time.Since(began) > objects.SilenceLimit {
					t.Errorf("%d requests took %v", n, time.Since(began))
				}
			})
		})
	}
}

// The test only parses variables from a map, so it contacts nothing even if the check is broken.
func TestIdentity_RefusesToDetectTheRegion(t *testing.T) {
	for _, variable := range []string{"AZURE_REGIONAL_AUTHORITY_NAME", "MSAL_FORCE_REGION"} {
		_, err := identitySettingsOf(func(name string) string { return map[string]string{variable: "TryAutoDetect"}[name] })
		if err == nil || !strings.Contains(err.Error(), variable) {
			t.Errorf("%s: got error %v", variable, err)
		}
	}
}

func TestRulesAreSaidToBeUnchecked(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		guard := objects.NewGuard(w.open(), w.env.Clock)
		rules, err := guard.Rules(t.Context(), "")
		if warnings := fmt.Sprint(guard.Warnings(t.Context(), "")); err != nil || rules != (objects.Rules{Unchecked: rulesUnchecked}) ||
			!strings.Contains(warnings, "were not checked") || !strings.Contains(warnings, "azblob://backups/prod") {
			t.Errorf("got %+v, the warnings %s and error %v", rules, warnings, err)
		}
	})
}

func TestAPIVersionIsPinned(t *testing.T) {
	for name, use := range everyLogin {
		inWorld(t, func(t *testing.T, w *world) {
			use(w)
			for verb, call := range calls(t, w.begun()) {
				must(t, call())
				if got := fmt.Sprint(w.seen()[0].Header.Values("X-Ms-Version")); got != "[2023-11-03]" {
					t.Errorf("%s with %s has the version %s", verb, name, got)
				}
			}
		})
	}
}

func TestUploadNeedsAnETag(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.fail(storeHost, 100, reply(201, ""))
		fails(t, w.open().Put(t.Context(), chunk, nil), objects.Failed, "ETag")
	})
}

func TestRepeatedUploadToAnImmutableContainer(t *testing.T) {
	for _, code := range []string{"BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold"} {
		inWorld(t, func(t *testing.T, w *world) {
			s, immutable := w.begun(), refuse(409, code, "")
			w.fail(storeHost, 1, refuse(500, "OperationTimedOut", ""), immutable)
			objectstest.Put(t, s, chunk, []byte("0123456789"))
			for _, other := range []string{"012345678", "0123456780", "01234567890"} {
				w.fail(storeHost, 1, immutable)
				fails(t, s.Put(t.Context(), chunk, []byte(other)), objects.Denied, "immutability policy")
			}
			w.fail(storeHost, 1, immutable)
			fails(t, s.Delete(t.Context(), objectstest.Permit(t), chunk), objects.Denied, "immutability policy")
		})
	}
}

// The clock of a synctest bubble starts on 2000-01-01.
func TestWarnsBeforeASASTokenExpires(t *testing.T) {
	for times, want := range map[string]string{
		"si=policy":                              "",
		"se=2000-02-01":                          "",
		"se=2000-01-10":                          "2000-01-10 00:00 UTC",
		"se=2000-01-10T08:30Z":                   "2000-01-10 08:30 UTC",
		"se=2000-01-10T08%3A30%3A00.5Z":          "2000-01-10 08:30 UTC",
		"se=2001-01-01&ske=2000-01-03T00:00:00Z": "2000-01-03 00:00 UTC",
		"st=1999-12-31&se=2000-01-07":            "",
		"st=1999-12-26&se=2000-01-02":            "2000-01-02 00:00 UTC",
	} {
		inWorld(t, func(t *testing.T, w *world) {
			w.useSAS()
			w.settings.Azure.SASToken += "&" + times
			s := objects.NewGuard(w.open(), w.env.Clock)
			rules, err := s.Rules(t.Context(), "")
			if said := fmt.Sprint(s.Warnings(t.Context(), "")); err != nil || (rules.Expiry == "") != (want == "") ||
				!strings.Contains(said, want) {
				t.Errorf("%s: got %+v, the warnings %s and error %v", times, rules, said, err)
			}
		})
	}
}

func TestWarnsOfATierWithRetrievalFees(t *testing.T) {
	for tier, want := range map[string]bool{"Hot": false, "Cool": true, "Cold": true} {
		inWorld(t, func(t *testing.T, w *world) {
			w.fail(storeHost, 1, reply(200, "", "x-ms-access-tier", tier))
			said := fmt.Sprint(w.open().(objects.Warner).Warnings(t.Context(), objectstest.Archive))
			if strings.Contains(said, "archive.scrub.interval.ms") != want || !strings.Contains(said, "soft delete") {
				t.Errorf("%s: got the warnings %s", tier, said)
			}
		})
	}
}

func FuzzErrorResponse(f *testing.F) {
	f.Add(403, []byte("<Error><Code>AuthenticationFailed</Code><Message>a&#10;b</Message></Error>"))
	f.Add(404, []byte("<html>"))
	f.Add(401, []byte(`{"error_codes":[700213]}`))
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		r := readErrorResponse(status, nil, bytes.NewReader(body)).(*errorResponse)
		if v := diagnose(r); v.Cause == "" || v.Cause.IsDamage() && r.Code != "BlobNotFound" {
			t.Errorf("got %+v", v)
		}
		if v := diagnose(readLoginError(status, nil, bytes.NewReader(body))); v.Cause == "" || v.Cause.IsDamage() {
			t.Errorf("got %+v", v)
		}
	})
}
