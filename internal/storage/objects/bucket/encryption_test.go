package bucket

import (
	"net/http"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/objectstest"
)

const encryptionHeader, keyHeader = "X-Amz-Server-Side-Encryption", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"

// demand installs a bucket policy that denies every PUT without the given encryption headers. As in Amazon S3,
// other requests must not have these headers.
func (w *world) demand(encryption, key string) {
	w.fail(10_000, func(p http.ResponseWriter, q *http.Request) {
		switch asked := q.Header.Get(encryptionHeader); {
		case q.Method != http.MethodPut && asked != "":
			refuse(400, "InvalidArgument", "")(p, q)
		case q.Method == http.MethodPut && (asked != encryption || q.Header.Get(keyHeader) != key):
			refuse(403, "AccessDenied", "Access Denied")(p, q)
		default:
			p.Header().Set(encryptionHeader, asked)
			w.answer(p, q)
		}
	})
}

func (w *world) encrypt(encryption, key string) objects.Store {
	var err error
	w.settings, err = config.ParseStore(map[string]string{"archive.url": w.settings.URL, "archive.s3.endpoint": w.settings.Endpoint,
		"archive.s3.access.key.id": accessKey, "archive.s3.secret.access.key": secretKey,
		"archive.s3.encryption": encryption, "archive.s3.kms.key.id": key})
	must(w.t, err)
	return w.open()
}

func TestEncryption_APolicyThatDemandsIt(t *testing.T) {
	for _, c := range [][2]string{{"AES256", ""}, {"aws:kms", ""}, {"aws:kms", "arn:aws:kms:eu-west-1:1:key/backups"}} {
		inWorld(t, func(t *testing.T, w *world) {
			w.demand(c[0], c[1])
			fails(t, w.encrypt("bucket", "").Put(t.Context(), chunk, nil), objects.Denied, "set archive.s3.encryption")
			fails(t, w.encrypt("aws:kms", "another").Put(t.Context(), chunk, nil), objects.Denied, "archive.s3.kms.key.id")
			objectstest.Conform(t, w.encrypt(c[0], c[1]), pageSize)
		})
	}
}

func TestEncryption_AStoreThatCannot(t *testing.T) {
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		cause  objects.Cause
		says   string
	}{
		"ignores it":   {reply(200, "", "ETag", "1"), objects.NoSettings, "confirms none"},
		"another kind": {reply(200, "", "ETag", "1", encryptionHeader, "AES256"), objects.NoSettings, "confirms AES256"},
		"no KMS":       {refuse(501, "NotImplemented", "KMS is not configured"), objects.NoSettings, "archive.s3.encryption=aws:kms"},
		"disabled key": {refuse(400, "KMS.DisabledException", ""), objects.Denied, "archive.s3.kms.key.id"},
		"no right":     {refuse(403, "AccessDenied", "not authorized to perform: kms:GenerateDataKey"), objects.Denied, "kms:Decrypt"},
		"KMS is busy":  {refuse(400, "KMS.ThrottlingException", ""), objects.Throttled, "limits"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.fail(100, c.answer)
				fails(t, w.encrypt("aws:kms", "key").Put(t.Context(), chunk, nil), c.cause, c.says)
			})
		})
	}
}

func TestEncryption_SettingsThatCannotBeObeyed(t *testing.T) {
	for _, c := range [][3]string{{"s3://b", "aes256", ""}, {"s3://b", "AES256", "key"}, {"s3://b", "", "key"}, {"/mnt", "AES256", ""}} {
		_, err := config.ParseStore(map[string]string{"archive.url": c[0], "archive.s3.credentials.file": "keys",
			"archive.s3.encryption": c[1], "archive.s3.kms.key.id": c[2]})
		fails(t, err, objects.Failed, "archive.s3.encryption")
	}
}
