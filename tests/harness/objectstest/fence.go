package objectstest

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/vnet"
)

// Fence is a network on which only the test's own servers can be dialled. Any other dial fails the test.
type Fence struct {
	vnet.Net
	T   *testing.T
	Own []string // host:port
}

// Dial implements vnet.Net.
func (f Fence) Dial(address string, timeout time.Duration) (net.Conn, error) {
	if !slices.Contains(f.Own, address) {
		f.T.Errorf("%s was to be dialled, which is not one of %v", address, f.Own)
		return nil, fmt.Errorf("%s is not a server of this test", address)
	}
	return f.Net.Dial(address, timeout)
}

// Isolate leaves the SDK nothing of the machine to find: no file, no variable, no proxy and no metadata address.
func Isolate(t *testing.T) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "AWS_") || strings.HasSuffix(strings.ToUpper(name), "_PROXY") {
			t.Setenv(name, "") // puts it back afterwards
			if err := os.Unsetenv(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	home := t.TempDir()
	t.Setenv("HOME", home)
	// The SDK has noted the real HOME when the process began.
	t.Setenv("AWS_CONFIG_FILE", home+"/config")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", home+"/credentials")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
}
