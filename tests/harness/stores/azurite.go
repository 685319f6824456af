package stores

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/objectstest"
)

const azuriteVersion = "3.35.0" // the last version that runs on Node.js 20

// The storage account of an Azurite, and its key.
const (
	AzureAccount = "holdfastrig"
	AzureKey     = "dGhlIGtleSBvZiB0aGUgcmlnJ3Mgc3RvcmFnZSBhY2NvdW50"
)

// Azurite is Microsoft's emulator of Azure Blob Storage, with TLS and a mock of Microsoft Entra ID. The account has
// no container at first. Azurite is not a Store, because it keeps its blobs in memory and so cannot be restarted.
type Azurite struct {
	Addr, EntraAddr string // the two servers as host:port
	Endpoint        string // the URL of the account
	CAs             *x509.CertPool
	// Identity has the environment variables (KEY=value) of a workload identity that the account accepts.
	Identity []string

	caFile string
}

// StartAzurite installs Azurite from npm if necessary, starts it, and waits until it accepts connections.
func StartAzurite(tb testing.TB) Azurite {
	tb.Helper()
	modules := NodePackage(tb, "azurite", azuriteVersion)
	s, ca := newServer(tb, filepath.Join(modules, ".bin", "azurite-blob"), ""), certstest.New(tb)
	own := ca.IssueWith(tb, pkix.Name{}, 24*time.Hour, func(c *x509.Certificate) { c.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)} })
	token := "the-token-of-the-service-account"
	for name, text := range map[string]string{"ca.pem": ca.PEM(), "cert.pem": own.PEM(), "key.pem": own.KeyPEM(tb), "token": token} {
		s.write(name, text)
	}
	host, port, _ := net.SplitHostPort(s.Addr)
	s.command.Args = []string{"--blobHost", host, "--blobPort", port, "--inMemoryPersistence", "--disableTelemetry", "--silent",
		"--oauth", "basic", "--cert", "cert.pem", "--key", "key.pem"}
	s.command.Env = append(s.command.Env, "AZURITE_ACCOUNTS="+AzureAccount+":"+AzureKey, "APPLICATION_INSIGHTS_NO_STATSBEAT=true")
	s.launch()
	s.await("Azurite listens", func() error {
		c, err := tls.Dial("tcp", s.Addr, &tls.Config{RootCAs: ca.Pool()})
		if err != nil {
			return err
		}
		return c.Close()
	})

	entra := &objectstest.Entra{}
	entra.Accepts.Store(&token)
	listener, err := net.Listen("tcp", loopback(tb))
	must(tb, err)
	login := &httptest.Server{Listener: listener, Config: &http.Server{Handler: entra},
		TLS: &tls.Config{Certificates: []tls.Certificate{own.TLS()}}}
	login.StartTLS()
	tb.Cleanup(login.Close)
	return Azurite{Addr: s.Addr, EntraAddr: listener.Addr().String(), Endpoint: "https://" + s.Addr + "/" + AzureAccount, CAs: ca.Pool(),
		caFile: filepath.Join(s.command.Dir, "ca.pem"),
		Identity: []string{"AZURE_AUTHORITY_HOST=" + login.URL, "AZURE_TENANT_ID=" + objectstest.Tenant,
			"AZURE_CLIENT_ID=" + objectstest.Client, "AZURE_FEDERATED_TOKEN_FILE=" + filepath.Join(s.command.Dir, "token")}}
}

// Settings returns the broker settings (key=value) for a container of the account, with the setting `login` for
// the credentials.
func (a Azurite) Settings(container, login string) []string {
	return []string{"archive.url=azblob://" + container + "/rig", "archive.azure.account=" + AzureAccount,
		"archive.azure.endpoint=" + a.Endpoint, "archive.azure.ca.file=" + a.caFile, login}
}
