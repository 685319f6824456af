//go:build rig

package stores_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/azure"
	"holdfast/tests/harness/objectstest"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/stores"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const withKey, withIdentity = "archive.azure.account.key=" + stores.AzureKey, "archive.credentials=environment"

var allPermissions = sas.ContainerPermissions{Read: true, Write: true, Delete: true, List: true}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func createContainer(t *testing.T, a stores.Azurite, name string) {
	key, err := container.NewSharedKeyCredential(stores.AzureAccount, stores.AzureKey)
	must(t, err)
	var options container.ClientOptions
	options.PerCallPolicies = append(options.PerCallPolicies, azure.PinnedVersion{})
	options.Transport = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: a.CAs}}}
	client, err := container.NewClientWithSharedKeyCredential(a.Endpoint+"/"+name, key, &options)
	must(t, err)
	_, err = client.Create(t.Context(), nil)
	must(t, err)
}

// withSAS returns the setting for a SAS token of a container. The token expires after `valid`.
func withSAS(t *testing.T, name string, allowed sas.ContainerPermissions, valid time.Duration) string {
	key, err := container.NewSharedKeyCredential(stores.AzureAccount, stores.AzureKey)
	must(t, err)
	values := sas.BlobSignatureValues{ContainerName: name, Permissions: allowed.String(), ExpiryTime: time.Now().Add(valid)}
	token, err := values.SignWithSharedKey(key)
	must(t, err)
	return "archive.azure.sas.token=" + token.Encode()
}

func openAzure(t *testing.T, a stores.Azurite, name, login string) objects.Store {
	e := env.NewReal()
	e.Net = objectstest.Fence{Net: e.Net, T: t, Own: []string{a.Addr, a.EntraAddr}}
	s, err := azure.Opener{Getenv: os.Getenv}.Open(stores.Parse(t, a.Settings(name, login)...), e)
	must(t, err)
	return s
}

func TestAzuriteConforms(t *testing.T) {
	began, a := time.Now(), stores.StartAzurite(t)
	objectstest.Isolate(t)
	for _, variable := range a.Identity {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	for name, login := range map[string]string{"key": withKey, "sas": withSAS(t, "sas", allPermissions, time.Hour),
		"identity": withIdentity} {
		t.Run(name, func(t *testing.T) {
			createContainer(t, a, name)
			objectstest.Conform(t, openAzure(t, a, name, login), 50)
		})
	}
	for _, c := range []struct {
		container, login string
		cause            objects.Cause
		says             string
	}{
		{"absent", withKey, objects.NoStore, "create it"},
		{"key", "archive.azure.account.key=b3RoZXI=", objects.Denied, "credentials"},
		{"sas", withSAS(t, "sas", allPermissions, -time.Hour), objects.Denied, "credentials"},
		{"sas", withSAS(t, "sas", sas.ContainerPermissions{Read: true, List: true}, time.Hour), objects.Denied, "permissions rwdl"},
	} {
		err := openAzure(t, a, c.container, c.login).Put(t.Context(), objectstest.Archive+"/a", []byte("x"))
		if t.Log(err); objects.CauseOf(err) != c.cause || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "sig=") {
			t.Errorf("got error %v, want %s that says %q", err, c.cause, c.says)
		}
	}
	rig.Record(t, rig.Result{What: "Azurite was used as a store with three kinds of credentials", Seconds: time.Since(began).Seconds()})
}

// A broker backs up with the account key, a command verifies the backup with a read-only SAS token, and a new broker
// restores the backup with workload identity.
func TestAzuriteBackupAndRestore(t *testing.T) {
	const topic, records = "orders", 2000
	began, a := time.Now(), stores.StartAzurite(t)
	createContainer(t, a, "backups")
	start := func(settings ...string) sites.Holdfast {
		h := sites.NewHoldfast(t, 1, settings...)
		h.Confine(slices.Concat(stores.Environment(t), a.Identity)...)
		h.Start()
		return h
	}
	value := func(i int) string { return strings.Repeat(fmt.Sprint(i, " "), 500) }

	old := start(a.Settings("backups", withKey)...)
	old.Do("archive", "init", "--yes")
	if out := old.Do("archive", "check"); !strings.Contains(out, "were not checked") {
		t.Errorf("the check does not mention the lifecycle rules:\n%s", out)
	}
	producer := rig.NewClient(t, old.Addr(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	rig.CreateTopics(t, producer, rig.Topic{Name: topic, Partitions: 1, Replicas: 1})
	var batch []*kgo.Record
	for i := range records {
		batch = append(batch, &kgo.Record{Topic: topic, Value: []byte(value(i))})
	}
	must(t, producer.ProduceSync(t.Context(), batch...).FirstErr())
	producer.Close()
	old.Do("archive", "point")
	old.KillAll()

	verify := []string{"archive", "verify", "--url", "azblob://backups/rig"}
	for _, setting := range a.Settings("backups", withSAS(t, "backups", sas.ContainerPermissions{Read: true, List: true}, time.Hour))[1:] {
		verify = append(verify, "--set", setting)
	}
	old.Do(verify...)

	var named []string
	for _, setting := range a.Settings("backups", withIdentity) {
		named = append(named, strings.Replace(setting, "archive.", "archive.store.old.", 1))
	}
	fresh := start(named...)
	fresh.Do("archive", "restore", "--all", "--from", "old", "--yes")
	consumer, read := rig.NewClient(t, fresh.Addr(), kgo.ConsumeTopics(topic)), 0
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for read < records {
		fetches := consumer.PollFetches(ctx)
		must(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if r.Offset != int64(read) || string(r.Value) != value(read) {
				t.Fatalf("record %d has the offset %d and the value %.20q", read, r.Offset, r.Value)
			}
			read++
		}
	}
	rig.Record(t, rig.Result{What: "a cluster was restored from Azurite", Acknowledged: records, Seconds: time.Since(began).Seconds()})
}
