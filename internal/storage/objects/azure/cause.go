package azure

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
)

var service = httpstore.Service{Name: "Blob Storage", Endpoint: "archive.azure.endpoint", CAFile: "archive.azure.ca.file",
	Host: "archive.azure.account and archive.azure.endpoint"}

var (
	noContainer = httpstore.Final(objects.NoStore, "the container does not exist; create it, or correct archive.url")
	wrongLogin  = httpstore.Final(objects.Denied, "the store does not accept the credentials; check archive.azure.account, and that "+
		"the account key or the SAS token is correct and has not expired")
	accessDenied = httpstore.Final(objects.Denied, "access is denied; check the credentials and the account's firewall. A SAS token "+
		"needs the permissions rwdl on the container, and an identity needs the role Storage Blob Data Contributor")
	archived = httpstore.Final(objects.Denied, "the blob was moved to the archive tier; rehydrate it, and remove the account's "+
		"lifecycle rule")
	immutable = httpstore.Final(objects.Denied, "an immutability policy or a legal hold protects the blob")
	locked    = httpstore.Final(objects.Denied, "a lease or a snapshot protects the blob")
)

// byCode maps the error codes of Azure Blob Storage to diagnoses.
var byCode = map[string]httpstore.Diagnosis{
	"BlobNotFound":          httpstore.Missing,
	"ContainerNotFound":     noContainer,
	"ContainerBeingDeleted": noContainer,
	"InvalidResourceName":   httpstore.Final(objects.NoSettings, "that is no name of a container; correct archive.url"),
	"AccountRequiresHttps":  httpstore.Final(objects.NoSettings, "the account requires TLS; begin archive.azure.endpoint with https://"),

	"AuthenticationFailed":      wrongLogin,
	"InvalidAuthenticationInfo": wrongLogin,
	"AccountIsDisabled":         httpstore.Final(objects.Denied, "the storage account is disabled; check its subscription"),
	"KeyBasedAuthenticationNotPermitted": httpstore.Final(objects.Denied, "the account forbids its keys, and SAS tokens that are "+
		"signed with them; use workload identity"),

	"BlobArchived":                archived,
	"BlobBeingRehydrated":         archived,
	"BlobImmutableDueToPolicy":    immutable,
	"BlobImmutableDueToLegalHold": immutable,
	"LeaseIdMissing":              locked,
	"SnapshotsPresent":            locked,

	"ServerBusy":        httpstore.Throttled,
	"OperationTimedOut": httpstore.Throttled, // has the status 500
	"Md5Mismatch":       httpstore.Altered,
}

func diagnose(err error) httpstore.Diagnosis {
	if v, isKnown := service.Diagnose(err); isKnown {
		return v
	}
	if r, is := errors.AsType[*errorResponse](err); is {
		v := r.diagnose()
		v.Text += " (" + r.Error() + ")"
		return v
	}
	// What remains is a 2xx response that the SDK rejects. The SDK's text is dropped, because it quotes the response.
	why := "it is not in Azure's format"
	if r, is := errors.AsType[*azcore.ResponseError](err); is {
		why = fmt.Sprint("it has the unexpected status ", r.StatusCode)
	}
	v, _ := service.Diagnose(httpstore.BadResponse(why))
	return v
}

// errorResponse is an HTTP response with a status other than 2xx, and the Azure error that it contains.
type errorResponse struct {
	status        int
	Code, Message string
	// AuthenticationErrorDetail is never shown, because it can quote the request's signature.
	AuthenticationErrorDetail string
}

func readErrorResponse(status int, header http.Header, body io.Reader) error {
	r := &errorResponse{}
	if xml.NewDecoder(body).Decode(r) != nil {
		r = &errorResponse{} // The body is not Azure's XML, such as a proxy's error page.
	}
	r.status, r.Code = status, cmp.Or(header.Get("X-Ms-Error-Code"), r.Code)
	r.Message, _, _ = strings.Cut(strings.TrimSpace(r.Message), "\n") // Further lines have the request's id and time.
	return r
}

func (r *errorResponse) Error() string {
	text := fmt.Sprint(r.status, " ", cmp.Or(r.Code, http.StatusText(r.status)))
	if r.Message != "" {
		text += ": " + r.Message
	}
	return text
}

func (r *errorResponse) diagnose() httpstore.Diagnosis {
	v, isKnown := byCode[r.Code]
	switch {
	case v == wrongLogin && strings.Contains(r.AuthenticationErrorDetail, "date header too old"):
		return httpstore.Skewed
	case isKnown:
		return v
	case r.status == http.StatusUnauthorized, r.status == http.StatusForbidden:
		return accessDenied
	// A 404 without BlobNotFound may come from any web server, and does not prove that an object is missing.
	case r.status == http.StatusNotFound:
		return httpstore.Final(objects.NoStore, "the address has no such container; check "+service.Host)
	}
	return service.DiagnoseStatus(r.status)
}
