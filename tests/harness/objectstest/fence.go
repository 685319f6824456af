package objectstest

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/vnet"
)

// Fence is a network that only allows connections to the test's own servers. Any other dial fails the test.
type Fence struct {
	vnet.Net
	T   *testing.T
	Own []string // Own lists the allowed addresses as host:port.
}

// Dial implements vnet.Net.
func (f Fence) Dial(address string, timeout time.Duration) (net.Conn, error) {
	if !slices.Contains(f.Own, address) {
		f.T.Errorf("%s was to be dialled, which is not one of %v", address, f.Own)
		return nil, fmt.Errorf("%s is not a server of this test", address)
	}
	return f.Net.Dial(address, timeout)
}

// Lookup implements vnet.Net. It asks no name server, and leaves the name for Dial to check.
func (Fence) Lookup(_ context.Context, name string) ([]string, error) { return []string{name}, nil }

// Isolate hides the machine's AWS and Azure configuration from the SDKs for this test: configuration files,
// environment variables, proxies and the instance metadata service.
func Isolate(t *testing.T) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if family, _, _ := strings.Cut(name, "_"); slices.Contains([]string{"AWS", "AZURE", "MSAL"}, family) ||
			strings.HasSuffix(strings.ToUpper(name), "_PROXY") {
			t.Setenv(name, "") // Setenv restores the variable when the test ends.
			if err := os.Unsetenv(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	home := t.TempDir()
	t.Setenv("HOME", home)
	// The file paths must be overridden too, because the AWS SDK read the real HOME at process start.
	t.Setenv("AWS_CONFIG_FILE", home+"/config")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", home+"/credentials")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
}
