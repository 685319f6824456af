//go:build rig

package stores_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/bucket"
	"holdfast/tests/harness/objectstest"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/stores"
)

const chunk = objectstest.Archive + "/topic/0/1-a"

func TestGarageConforms(t *testing.T) {
	began, garage := time.Now(), stores.StartGarage(t)
	s := conforms(t, garage.Server, "404 without the code")
	refuses(t, garage.Server, "archive.s3.region=eu-west-1", objects.NoSettings, "archive.s3.region=garage")

	err := open(t, garage.Server, "archive.s3.encryption=AES256").Put(t.Context(), chunk+"c", nil)
	objectstest.Fails(t, err, objects.NoSettings)

	garage.SetQuota("1MiB")
	sites.Await(t, "the quota counts", func() error {
		if err := s.Put(t.Context(), chunk+"b", make([]byte, 2<<20)); objects.CauseOf(err) != objects.Full {
			return fmt.Errorf("got error %v", err)
		}
		return nil
	})
	if err := s.Delete(t.Context(), objectstest.Permit(t), chunk); err != nil {
		t.Errorf("a full store deletes nothing: %v", err)
	}
	rig.Record(t, rig.Result{What: "Garage was used as a store", Seconds: time.Since(began).Seconds()})
}

func TestSeaweedFSConforms(t *testing.T) {
	began, weed := time.Now(), stores.StartSeaweedFS(t)
	s := conforms(t, weed.Server, "")

	weed.ExceedQuota()
	sites.Await(t, "the quota counts", func() error { // SeaweedFS reports an exceeded quota only as InternalError.
		if err := s.Put(t.Context(), chunk+"b", make([]byte, 2<<20)); err == nil || !strings.Contains(err.Error(), "its own log says why") {
			return fmt.Errorf("got error %v", err)
		}
		return nil
	})
	if err := s.Delete(t.Context(), objectstest.Permit(t), chunk); err != nil {
		t.Errorf("a full store deletes nothing: %v", err)
	}
	rig.Record(t, rig.Result{What: "SeaweedFS was used as a store", Seconds: time.Since(began).Seconds()})
}

func open(t *testing.T, server *stores.Server, settings ...string) objects.Store {
	e := env.NewReal()
	e.Net = objectstest.Fence{Net: e.Net, T: t, Own: []string{server.Addr}}
	s, err := bucket.Open(stores.Parse(t, append(server.Settings(), settings...)...), e)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// conforms tests a server. `warning` is part of the only warning about a plain bucket, or empty if there is none.
func conforms(t *testing.T, server *stores.Server, warning string) objects.Store {
	objectstest.Isolate(t)
	s := open(t, server)
	objectstest.Conform(t, s, 920) // Together with the directories, 920 objects slightly exceed one listing page.
	warnings := s.(objects.Warner).Warnings(t.Context(), objectstest.Archive)
	if len(warnings) != min(len(warning), 1) || !strings.Contains(fmt.Sprint(warnings), warning) {
		t.Errorf("a plain bucket has the warnings %q", warnings)
	}
	refuses(t, server, "archive.url=s3://no-such-bucket", objects.NoStore, "create it")
	refuses(t, server, "archive.s3.access.key.id=GKffffffffffffffffffffffff", objects.Denied, "does not know the access key")
	refuses(t, server, "archive.s3.secret.access.key=not-the-secret", objects.Denied, "the secret is not")

	content := make([]byte, 5<<20)
	objectstest.Put(t, s, chunk, content)
	server.Kill()
	server.Start()
	objectstest.Has(t, s, chunk, content)
	return s
}

func refuses(t *testing.T, server *stores.Server, setting string, cause objects.Cause, says string) {
	t.Helper()
	_, err := open(t, server, setting).List(t.Context(), "")
	t.Log(err)
	_, value, _ := strings.Cut(setting, "=")
	if objects.CauseOf(err) != cause || !strings.Contains(err.Error(), says) ||
		cause == objects.Denied && strings.Contains(err.Error(), value) {
		t.Errorf("with %s: got error %v, want %s that says %q", setting, err, cause, says)
	}
}
