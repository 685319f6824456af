package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
)

func (s *store) askToEncrypt(in *s3.PutObjectInput) {
	in.ServerSideEncryption = types.ServerSideEncryption(s.settings.Encryption)
	if s.settings.KMSKey != "" {
		in.SSEKMSKeyId = &s.settings.KMSKey
	}
}

// confirmEncrypted returns an error unless the response confirms the configured server-side encryption. Explicit
// confirmation is required because some servers, such as Garage, ignore the request and store the object
// unencrypted.
func (s *store) confirmEncrypted(out *s3.PutObjectOutput) error {
	if s.settings.Encryption == "" || string(out.ServerSideEncryption) == s.settings.Encryption {
		return nil
	}
	return httpstore.Final(objects.NoSettings, fmt.Sprintf("archive.s3.encryption asks for %s, and the store confirms %s; "+
		"remove the setting, and let the store encrypt in its own way", s.settings.Encryption, cmp.Or(out.ServerSideEncryption, "none")))
}

// explainPut adds a hint about the encryption settings to a Put error that they may have caused. A bucket policy
// that requires encryption reports only that access is denied.
func (s *store) explainPut(err error) error {
	r, is := errors.AsType[*errorResponse](err)
	if !is {
		return err
	}
	v, requested := r.diagnose(), s.settings.Encryption
	switch {
	case v == accessDenied && requested == "":
		v.Text += ". If the bucket's policy demands encryption, set archive.s3.encryption, and for its key archive.s3.kms.key.id"
	case v == accessDenied:
		v.Text += ". The bucket's policy may demand other values of archive.s3.encryption and archive.s3.kms.key.id, " +
			"and a KMS key needs kms:GenerateDataKey"
	case v == declined && requested != "" && (r.status == http.StatusBadRequest || r.status == http.StatusNotImplemented):
		v = httpstore.Final(objects.NoSettings, "the store refuses archive.s3.encryption="+requested+"; it may need https, or a KMS")
	default:
		return err
	}
	v.Text += " (" + r.Error() + ")"
	return v
}
