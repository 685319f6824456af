package serve

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"

	"holdfast/internal/config"
)

func TestDev_LeavesThePortOfAProgramOnAllInterfaces(t *testing.T) {
	other, err := net.Listen("tcp", ":0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	taken := fmt.Sprint("127.0.0.1:", other.Addr().(*net.TCPAddr).Port)
	for _, c := range []struct {
		listener, admin string
		want            error
	}{{taken, "", syscall.EADDRINUSE}, {anyLoopbackPort, taken, syscall.EADDRINUSE}, {anyLoopbackPort, "", nil}} {
		b, _, err := config.Load(config.Sources{Flags: []config.Setting{
			{Key: "listeners", Value: "PLAINTEXT://" + c.listener}, {Key: "admin.listen", Value: c.admin}}})
		if err != nil {
			t.Fatal(err)
		}
		if err := checkPortsUnused("darwin", b); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
