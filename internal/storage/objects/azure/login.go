package azure

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
)

const (
	fileLife = time.Minute // how long the content of the credentials file is used before the file is read again
	fileMax  = 64 << 10    // the size limit for a file with a key or a token
)

// login is a client of the container with one set of credentials.
type login struct {
	client *container.Client
	// secrets returns the texts that no error may contain. It is nil if there are no credentials yet.
	secrets  func() []string
	validity validity
}

// hide replaces the login's secrets in `text` with "[hidden]", because a server or a proxy may echo a request.
func (l login) hide(text string) string {
	if l.secrets == nil {
		return text
	}
	for _, secret := range l.secrets() {
		if secret != "" {
			text = strings.NewReplacer(secret, "[hidden]", url.QueryEscape(secret), "[hidden]").Replace(text)
		}
	}
	return text
}

// logins supplies the login for each request. It is safe for concurrent use.
type logins struct {
	settings  config.Store
	env       env.Env
	getenv    func(string) string
	transport http.RoundTripper

	mu     sync.Mutex
	last   login
	madeAt time.Time
}

// current returns the login for the next request. Any error is a diagnosis.
func (l *logins) current() (login, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last.client != nil && (l.settings.CredentialsFile == "" || l.env.Clock.Since(l.madeAt) < fileLife) {
		return l.last, nil
	}
	made, err := l.load()
	if err != nil {
		return login{}, httpstore.Final(objects.NoSettings, err.Error())
	}
	l.last, l.madeAt = made, l.env.Clock.Now()
	return made, nil
}

func (l *logins) load() (login, error) {
	switch s := l.settings; {
	case s.FromEnvironment:
		identity, err := newWorkloadIdentity(l.env, l.getenv, l.transport)
		if err != nil {
			return login{}, err
		}
		client, err := container.NewClient(l.containerURL(), identity, l.options())
		return login{client: client, secrets: identity.secrets}, err
	case s.Azure.AccountKey != "":
		return l.withKey("archive.azure.account.key", s.Azure.AccountKey)
	case s.Azure.SASToken != "":
		return l.withSAS("archive.azure.sas.token", s.Azure.SASToken)
	}
	const setting = "archive.azure.credentials.file"
	content, err := vfs.ReadFile(l.env.FS, l.settings.CredentialsFile, fileMax)
	if err != nil {
		return login{}, fmt.Errorf("read %s: %w", setting, err)
	}
	secret := strings.TrimSpace(string(content))
	if strings.Contains(secret, "&") { // A SAS token has several parameters, and a key in Base64 has no ampersand.
		return l.withSAS(setting, secret)
	}
	return l.withKey(setting, secret)
}

func (l *logins) withKey(setting, key string) (login, error) {
	credential, err := container.NewSharedKeyCredential(l.settings.Azure.Account, key)
	if err != nil || key == "" {
		return login{}, fmt.Errorf("%s has no account key; expected only the key in Base64, and not a connection string", setting)
	}
	client, err := container.NewClientWithSharedKeyCredential(l.containerURL(), credential, l.options())
	return login{client: client, secrets: func() []string { return []string{key} }}, err
}

func (l *logins) withSAS(setting, token string) (login, error) {
	query, err := url.ParseQuery(strings.TrimPrefix(token, "?"))
	if err != nil || query.Get("sig") == "" || strings.Contains(token, "://") {
		return login{}, fmt.Errorf("%s has no SAS token; expected only the part of a SAS URL after the question mark, "+
			"such as sv=VERSION&sig=SIGNATURE", setting)
	}
	// A signature is in Base64, so a space can only stand for a plus sign that was not escaped.
	signature := strings.ReplaceAll(query.Get("sig"), " ", "+")
	query.Set("sig", signature)
	client, err := container.NewClientWithNoCredential(l.containerURL()+"?"+query.Encode(), l.options())
	return login{client: client, secrets: func() []string { return []string{signature} }, validity: validityOf(query)}, err
}

func (l *logins) containerURL() string { return l.settings.Endpoint + "/" + l.settings.Azure.Container }

func (l *logins) options() *container.ClientOptions {
	options := sdkOptions(httpstore.Client{Transport: l.transport, ReadError: readErrorResponse})
	options.PerCallPolicies = []policy.Policy{PinnedVersion{}}
	return &container.ClientOptions{ClientOptions: options}
}

const apiVersion = "2023-11-03"

// PinnedVersion is a per-call policy that sets the version of the blob API. The SDK would ask for its newest version,
// which a region refuses until that version is deployed there.
type PinnedVersion struct{}

// Do implements policy.Policy.
func (PinnedVersion) Do(q *policy.Request) (*http.Response, error) {
	headers := map[string][]string(q.Raw().Header) // The SDK does not use the canonical spelling that Header.Set would replace.
	headers["x-ms-version"] = []string{apiVersion}
	return q.Next()
}

// sdkOptions makes the SDK send each request once, through the given client.
func sdkOptions(client policy.Transporter) azcore.ClientOptions {
	return azcore.ClientOptions{Transport: client, Retry: policy.RetryOptions{MaxRetries: -1}}
}
