package azure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
)

var entra = httpstore.Service{Name: "Microsoft Entra ID", Endpoint: "AZURE_AUTHORITY_HOST", Host: "AZURE_AUTHORITY_HOST",
	CAFile: service.CAFile}

// identitySettings are the environment variables that the workload identity webhook of Kubernetes gives to a pod.
type identitySettings struct{ tenant, client, tokenFile, authority string }

func identitySettingsOf(getenv func(string) string) (identitySettings, error) {
	// With this value, the SDK would ask the instance metadata service for the region, using its own HTTP client.
	for _, name := range []string{"AZURE_REGIONAL_AUTHORITY_NAME", "MSAL_FORCE_REGION"} {
		if strings.EqualFold(getenv(name), "TryAutoDetect") {
			return identitySettings{}, fmt.Errorf("%s=TryAutoDetect would ask the instance metadata service, which Holdfast does not "+
				"do for Azure; name the region, or remove the variable", name)
		}
	}
	s := identitySettings{getenv("AZURE_TENANT_ID"), getenv("AZURE_CLIENT_ID"), getenv("AZURE_FEDERATED_TOKEN_FILE"),
		getenv("AZURE_AUTHORITY_HOST")}
	if s.tenant == "" || s.client == "" || s.tokenFile == "" {
		return s, errors.New("archive.credentials=environment needs the variables AZURE_TENANT_ID, AZURE_CLIENT_ID and " +
			"AZURE_FEDERATED_TOKEN_FILE of workload identity; on AKS, give the pod the label azure.workload.identity/use=true")
	}
	return s, nil
}

// workloadIdentity exchanges the token of a Kubernetes service account for an access token of Microsoft Entra ID.
// The SDK caches the access token, and renews it before it expires.
type workloadIdentity struct {
	credential *azidentity.ClientAssertionCredential

	mu          sync.Mutex
	accessToken string // the newest access token, to hide it in errors
}

func newWorkloadIdentity(e env.Env, getenv func(string) string, transport http.RoundTripper) (*workloadIdentity, error) {
	s, err := identitySettingsOf(getenv)
	if err != nil {
		return nil, err
	}
	readToken := func(ctx context.Context) (string, error) { // Kubernetes replaces the file, so read it for each exchange.
		token, err := vfs.ReadFile(e.FS, s.tokenFile, fileMax)
		if err != nil {
			noteFailure(ctx, httpstore.Final(objects.NoSettings, fmt.Sprintf("read AZURE_FEDERATED_TOKEN_FILE: %v", err)))
		}
		return strings.TrimSpace(string(token)), err
	}
	// Instance discovery would contact Azure's public cloud, whatever the authority is.
	options := &azidentity.ClientAssertionCredentialOptions{DisableInstanceDiscovery: true,
		ClientOptions: sdkOptions(loginClient{httpstore.Client{Transport: transport, ReadError: readLoginError}})}
	options.Cloud.ActiveDirectoryAuthorityHost = s.authority
	credential, err := azidentity.NewClientAssertionCredential(s.tenant, s.client, readToken, options)
	if err != nil {
		return nil, fmt.Errorf("AZURE_TENANT_ID or AZURE_AUTHORITY_HOST cannot be used: %w", err)
	}
	return &workloadIdentity{credential: credential}, nil
}

// GetToken implements azcore.TokenCredential. Any error is a diagnosis. The SDK's own error is dropped, because its
// text can contain a response with a token.
func (w *workloadIdentity) GetToken(ctx context.Context, options policy.TokenRequestOptions) (azcore.AccessToken, error) {
	var failure atomic.Pointer[error]
	failure.Store(new(error))
	token, err := w.credential.GetToken(context.WithValue(ctx, failureKey{}, &failure), options)
	if err != nil {
		v, isKnown := entra.Diagnose(*failure.Load())
		if !isKnown {
			v, _ = entra.Diagnose(httpstore.BadResponse("it has no access token"))
		}
		v.Text = "log in to Microsoft Entra ID: " + v.Text
		return token, v
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accessToken = token.Token
	return token, nil
}

func (w *workloadIdentity) secrets() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return []string{w.accessToken}
}

// failureKey is the context key under which GetToken collects the reason for a failed login. The SDK turns errors
// into text, from which no cause could be derived.
type failureKey struct{}

func noteFailure(ctx context.Context, err error) {
	if failure, is := ctx.Value(failureKey{}).(*atomic.Pointer[error]); is {
		failure.Store(&err)
	}
}

// loginClient is the HTTP client for Microsoft Entra ID. It notes the result of each request for GetToken.
type loginClient struct{ client httpstore.Client }

func (c loginClient) Do(q *http.Request) (*http.Response, error) {
	p, err := c.client.Do(q)
	noteFailure(q.Context(), err)
	return p, err
}

// readLoginError returns the diagnosis of an error response of Microsoft Entra ID. It keeps only the status and the
// numeric error code, because the description can quote the service account's token.
func readLoginError(status int, _ http.Header, body io.Reader) error {
	v := entra.DiagnoseStatus(status)
	switch {
	case status == http.StatusTooManyRequests || status >= http.StatusInternalServerError:
		v = httpstore.Long(objects.Unreachable, "it fails or limits requests; check its status and the way to it")
	case status == http.StatusBadRequest || status == http.StatusUnauthorized || status == http.StatusForbidden:
		v = httpstore.Brief(objects.Denied, "the login is refused; check AZURE_CLIENT_ID, AZURE_TENANT_ID, and that the identity has "+
			"a federated credential for the pod's service account")
	}
	var r struct {
		Codes []int `json:"error_codes"`
	}
	if json.NewDecoder(body).Decode(&r) == nil && len(r.Codes) > 0 {
		v.Text += fmt.Sprintf(" (%d AADSTS%d)", status, r.Codes[0])
	} else {
		v.Text += fmt.Sprintf(" (%d)", status)
	}
	return v
}
