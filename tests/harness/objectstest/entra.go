package objectstest

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// These are the ids of the only workload identity that an Entra accepts.
const (
	Tenant = "11111111-2222-3333-4444-555555555555"
	Client = "66666666-7777-8888-9999-000000000000"
)

// Entra is a mock of the login service Microsoft Entra ID, to be served with TLS. It exchanges a service account's
// token for an unsigned access token of Azure Storage, which is valid for an hour.
type Entra struct {
	// Accepts is the token of the service account.
	Accepts atomic.Pointer[string]
	// Issued counts the access tokens.
	Issued atomic.Int64
}

// ServeHTTP implements http.Handler.
func (e *Entra) ServeHTTP(p http.ResponseWriter, q *http.Request) {
	p.Header().Set("Content-Type", "application/json")
	base, now := "https://"+q.Host+"/"+Tenant, time.Now().Unix()
	switch {
	case q.URL.Path == "/"+Tenant+"/v2.0/.well-known/openid-configuration":
		fmt.Fprintf(p, `{"issuer":%q,"authorization_endpoint":%q,"token_endpoint":%q}`, base+"/v2.0", base+"/authorize", base+"/token")
	case q.URL.Path != "/"+Tenant+"/token" || q.FormValue("client_id") != Client || q.FormValue("grant_type") != "client_credentials" ||
		!strings.Contains(q.FormValue("scope"), "https://storage.azure.com/") || q.FormValue("client_assertion") != *e.Accepts.Load():
		p.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(p, `{"error":"invalid_client","error_codes":[700213],"error_description":%q}`, q.FormValue("client_assertion"))
	default:
		encode := base64.RawURLEncoding.EncodeToString
		claims := fmt.Appendf(nil, `{"aud":"https://storage.azure.com","iss":"https://sts.windows.net/%s/","iat":%d,"nbf":%[2]d,"exp":%d}`,
			Tenant, now-60, now+3600)
		fmt.Fprintf(p, `{"token_type":"Bearer","expires_in":3600,"access_token":"%s.%s.access-token-%d"}`,
			encode([]byte(`{"alg":"RS256","typ":"JWT"}`)), encode(claims), e.Issued.Add(1))
	}
}
