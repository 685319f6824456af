package deploy

import (
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"

	"holdfast/internal/config"
)

const (
	inBucket    = "archive.url=s3://backups/logs"
	inDirectory = "archive.url=/mnt/backups,archive.volume.persistentVolumeClaim.claimName=backups"
	inAzure     = "archive.url=azblob://backups/logs,archive.account=acme"
	withRole    = inBucket + `,archive.keys=role,serviceAccount.annotations.eks\.amazonaws\.com/role-arn=arn:one`
)

// storeOf returns the object store config that a broker derives from the chart's properties file and environment. A
// value from a Secret is represented as NAME/KEY.
func storeOf(t *testing.T, r release) config.Store {
	t.Helper()
	settings := map[string]string{}
	for line := range strings.Lines(r.configs[0].Data["server.properties"]) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		settings[key] = value
	}
	for _, e := range r.sets[0].Spec.Template.Spec.Containers[0].Env {
		if e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil {
			key := strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(e.Name, "HOLDFAST_")), "_", ".")
			settings[key] = e.ValueFrom.SecretKeyRef.Name + "/" + e.ValueFrom.SecretKeyRef.Key
		}
	}
	store, err := config.ParseStore(settings)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// mountedAt returns the volume that is mounted at dir in the broker container.
func mountedAt(t *testing.T, r release, dir string) (core.Volume, core.VolumeMount) {
	t.Helper()
	pod := r.sets[0].Spec.Template.Spec
	for _, m := range pod.Containers[0].VolumeMounts {
		if i := slices.IndexFunc(pod.Volumes, func(v core.Volume) bool { return v.Name == m.Name }); m.MountPath == dir && i >= 0 {
			return pod.Volumes[i], m
		}
	}
	t.Fatalf("nothing is mounted at %s", dir)
	return core.Volume{}, core.VolumeMount{}
}

func TestChart_ArchiveInDirectory(t *testing.T) {
	r := install(t, inDirectory)
	if v, m := mountedAt(t, r, storeOf(t, r).Directory); v.PersistentVolumeClaim.ClaimName != "backups" || m.ReadOnly {
		t.Errorf("got volume %v and mount %v", v, m)
	}
}

func TestChart_ArchiveWithKeysInFile(t *testing.T) {
	r := install(t, inBucket, "archive.existingSecret=keys,archive.caSecret=ca,archive.endpoint=https://minio:9000,archive.region=r1")
	s := storeOf(t, r)
	if s.Bucket != "backups" || s.Prefix != "logs" || s.Endpoint != "https://minio:9000" || s.Region != "r1" || !s.PathStyle {
		t.Errorf("got bucket %q and prefix %q at %q in %q, path style %t", s.Bucket, s.Prefix, s.Endpoint, s.Region, s.PathStyle)
	}
	for file, want := range map[string]string{s.CredentialsFile: "keys/credentials", s.CAFile: "ca/ca.crt"} {
		if v, _ := mountedAt(t, r, path.Dir(file)); v.Secret.SecretName+"/"+path.Base(file) != want {
			t.Errorf("%s is from the Secret %s, want %s", file, v.Secret.SecretName, want)
		}
	}
}

func TestChart_ArchiveWithEncryption(t *testing.T) {
	s := storeOf(t, install(t, inBucket, "archive.existingSecret=keys,archive.encryption=aws:kms,archive.kmsKeyId=alias/backups"))
	if s.Encryption != "aws:kms" || s.KMSKey != "alias/backups" {
		t.Errorf("got encryption %q with the key %q", s.Encryption, s.KMSKey)
	}
}

func TestChart_ArchiveWithKeysInVariables(t *testing.T) {
	s := storeOf(t, install(t, inBucket, "archive.existingSecret=keys,archive.keys=variables"))
	if s.AccessKey != "keys/AWS_ACCESS_KEY_ID" || s.SecretKey != "keys/AWS_SECRET_ACCESS_KEY" {
		t.Errorf("the keys are from %q and %q", s.AccessKey, s.SecretKey)
	}
}

func TestChart_ArchiveWithRole(t *testing.T) {
	r := install(t, withRole, "scaleDown.from=4")
	if !storeOf(t, r).FromEnvironment || len(r.accounts) != 1 || r.accounts[0].Annotations["eks.amazonaws.com/role-arn"] != "arn:one" ||
		r.sets[0].Spec.Template.Spec.ServiceAccountName != r.accounts[0].Name {
		t.Errorf("the brokers do not get the role of %v", r.accounts)
	}
	if name := r.jobs[0].Spec.Template.Spec.ServiceAccountName; name != "" {
		t.Errorf("a job has the account %s", name)
	}
	if other := install(t, strings.Replace(withRole, "arn:one", "arn:two", 1)); reflect.DeepEqual(r.sets, other.sets) {
		t.Error("another role does not reach brokers that run")
	}
	r = install(t, inBucket, "archive.keys=role,serviceAccount.existing=mine")
	if name := r.sets[0].Spec.Template.Spec.ServiceAccountName; name != "mine" || len(r.accounts) > 0 {
		t.Errorf("the brokers have the account %q, and the chart makes %d", name, len(r.accounts))
	}
}

func TestChart_ArchiveInAzure(t *testing.T) {
	r := install(t, inAzure, "archive.existingSecret=keys")
	s := storeOf(t, r)
	if v, _ := mountedAt(t, r, path.Dir(s.CredentialsFile)); s.Azure.String() != "acme/backups" || v.Secret.SecretName != "keys" {
		t.Errorf("got the container %v, with credentials from the Secret %s", s.Azure, v.Secret.SecretName)
	}
	s = storeOf(t, install(t, inAzure, "archive.existingSecret=keys,archive.keys=variables"))
	if s.Azure.AccountKey != "keys/AZURE_STORAGE_KEY" {
		t.Errorf("the key is from %q", s.Azure.AccountKey)
	}
	r = install(t, inAzure, "archive.keys=role,serviceAccount.existing=mine")
	if labels := r.sets[0].Spec.Template.Labels; !storeOf(t, r).FromEnvironment || labels["azure.workload.identity/use"] != "true" {
		t.Errorf("the brokers get no workload identity with the labels %v", labels)
	}
}

func TestChart_ArchiveRefusesWithTheFix(t *testing.T) {
	for values, fix := range map[string]string{
		"archive.url=/mnt/backups":                             "archive.volume",
		"archive.url=azblob://backups":                         "archive.account",
		inAzure + ",archive.region=r1":                         "not for Azure",
		"archive.volume.nfs.server=nas":                        "archive.url",
		"archive.url=/b,archive.volume.emptyDir.medium=Memory": "ends with its pod",
		"archive.existingSecret=keys":                          "archive.url=s3://",
		"archive.url=s3://key:secret@backups":                  "/archive/url",
		inBucket:                                               "either archive.existingSecret or archive.keys=role",
		withRole + ",archive.existingSecret=keys":              "either archive.existingSecret or archive.keys=role",
		withRole + ",serviceAccount.existing=mine":             "either serviceAccount.existing",
		inDirectory + `,settings.archive\.url=/other`:          "named twice",
	} {
		if _, err := tryRender(t, values); err == nil || !strings.Contains(err.Error(), fix) {
			t.Errorf("%s: %v, want %q", values, err, fix)
		}
	}
}
