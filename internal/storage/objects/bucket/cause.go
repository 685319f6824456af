package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/smithy-go"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
)

var service = httpstore.Service{Name: "S3", Endpoint: "archive.s3.endpoint", Host: "archive.s3.endpoint, .region and .addressing",
	CAFile: "archive.s3.ca.file"}

var (
	noBucket     = httpstore.Final(objects.NoStore, "the bucket does not exist; create it, or correct archive.url")
	noRegion     = httpstore.Final(objects.NoSettings, "the bucket is in another region; correct archive.s3.region")
	wrongKey     = httpstore.Final(objects.Denied, "the store does not know the access key; correct it")
	noToken      = httpstore.Final(objects.Denied, "the session token is wrong or has expired; renew the keys")
	accessDenied = httpstore.Final(objects.Denied, "access is denied; check the keys, and allow them s3:PutObject, s3:GetObject, "+
		"s3:DeleteObject and s3:ListBucket")
	wrongSecret = httpstore.Final(objects.Denied, "the secret is not that of the access key, or a proxy alters requests; correct it")
	noKMSKey    = httpstore.Final(objects.Denied, "the KMS key cannot be used; check archive.s3.kms.key.id, that the key is enabled, "+
		"and that it allows kms:GenerateDataKey and kms:Decrypt")
	locked   = httpstore.Final(objects.Denied, "a retention policy or a hold protects the object")
	declined = service.DiagnoseStatus(http.StatusBadRequest)
)

// byCode maps S3 error codes to diagnoses. The codes are Amazon's, unless a comment or the code names another
// server.
var byCode = map[string]httpstore.Diagnosis{
	"NoSuchKey":         httpstore.Missing,
	"NoSuchBucket":      noBucket,
	"InvalidBucketName": httpstore.Final(objects.NoSettings, "that is no name of a bucket; correct archive.url"),

	"PermanentRedirect":                  noRegion,
	"AuthorizationHeaderMalformed":       noRegion,
	"IllegalLocationConstraintException": noRegion,
	"InvalidRegion":                      noRegion, // sent by MinIO
	"TemporaryRedirect": httpstore.Long(objects.Unreachable,
		"the bucket is too new for this address; set archive.s3.region"),

	"InvalidAccessKeyId":    wrongKey,
	"SignatureDoesNotMatch": wrongSecret,
	"ExpiredToken":          noToken,
	"InvalidToken":          noToken,
	"TokenRefreshRequired":  noToken,
	"RequestTimeTooSkewed":  httpstore.Skewed,
	"InvalidObjectState": httpstore.Final(objects.Denied, "the object was moved to a class such as Glacier; restore it there, "+
		"and remove the bucket's lifecycle rule"),

	"RetentionPolicyNotMet":      locked, // sent by Google
	"ObjectUnderActiveHold":      locked, // sent by Google
	"ObjectLockedByBucketPolicy": locked, // sent by R2

	"SlowDown":                httpstore.Throttled,
	"RequestLimitExceeded":    httpstore.Throttled,
	"KMS.ThrottlingException": httpstore.Throttled,
	"RequestTimeout":          httpstore.Long(objects.Unreachable, "the request came too slowly for the store; check the network"),
	"OperationAborted":        httpstore.Failing,

	"BadDigest":                 httpstore.Altered,
	"IncompleteBody":            httpstore.Altered,
	"XAmzContentSHA256Mismatch": httpstore.Altered,
	"InvalidDigest":             httpstore.Altered,

	"XMinioStorageFull":              httpstore.Full,
	"XMinioAdminBucketQuotaExceeded": httpstore.Full,
	"QuotaExceeded":                  httpstore.Full, // sent by Ceph
	"InsufficientCapacity":           httpstore.Full, // sent by Ceph
}

// byMessage diagnoses an error by its message text, for servers that use one error code for several causes.
var byMessage = []struct {
	words     string
	diagnosis httpstore.Diagnosis
}{
	{"quota is reached", httpstore.Full},
	{"invalid signature", wrongSecret},
	{"no such key: ", wrongKey},
	{"date is too old", httpstore.Skewed},
	{"perform: kms:", noKMSKey},
}

func diagnose(err error) httpstore.Diagnosis {
	if v, is := service.Diagnose(err); is {
		return v
	}
	if r, is := errors.AsType[*errorResponse](err); is {
		v := r.diagnose()
		if v == noRegion && r.Region != "" {
			v.Text = fmt.Sprintf("the bucket is in another region; set archive.s3.region=%s", r.Region)
		}
		v.Text += " (" + r.Error() + ")"
		return v
	}
	if _, is := errors.AsType[*smithy.DeserializationError](err); is {
		return diagnose(httpstore.BadResponse("it is not S3's XML"))
	}
	return httpstore.Final(objects.NoSettings, fmt.Sprintf("no request can be made of the settings archive.s3.*: %v", err))
}

func (r *errorResponse) diagnose() httpstore.Diagnosis {
	if v, is := byCode[r.Code]; is {
		return v
	}
	// the prefixes that Amazon and MinIO use for KMS errors
	if r.status/100 == 4 && (strings.HasPrefix(r.Code, "KMS.") || strings.HasPrefix(r.Code, "kms:")) {
		return noKMSKey
	}
	for _, m := range byMessage {
		if r.status/100 == 4 && strings.Contains(strings.ToLower(r.Message), m.words) {
			return m.diagnosis
		}
	}
	switch r.status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return accessDenied
	// a 404 without NoSuchKey may come from any web server, and does not prove that an object is missing
	case http.StatusNotFound:
		return httpstore.Final(objects.NoStore, "the address has no such bucket; check archive.s3.endpoint and archive.s3.addressing")
	}
	if r.status/100 == 3 && r.Region != "" {
		return noRegion
	}
	return service.DiagnoseStatus(r.status)
}

// errorResponse is an HTTP response with a status other than 2xx, and the S3 error that its body contains.
type errorResponse struct {
	status                int
	Code, Message, Region string
}

func (r *errorResponse) Error() string {
	text := fmt.Sprint(r.status, " ", cmp.Or(r.Code, http.StatusText(r.status)))
	if r.Message != "" {
		text += ": " + r.Message
	}
	return text
}
