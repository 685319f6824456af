package stores

import (
	"fmt"
	"strings"
	"testing"
)

const garageConfig = `
metadata_dir = "meta"
data_dir = "data"
metadata_fsync = true
data_fsync = true
replication_factor = 1
compression_level = "none"
rpc_bind_addr = %[1]q
rpc_public_addr = %[1]q
rpc_secret = %[2]q

[s3_api]
s3_region = "garage"
api_bind_addr = %[3]q
`

// Garage is a cluster of one node.
type Garage struct{ *Server }

// StartGarage returns when its bucket takes objects.
func StartGarage(tb testing.TB) Garage {
	tb.Helper()
	g := Garage{newServer(tb, program(tb, "garage", "2.2", "garage"), "garage")}
	g.write("garage.toml", fmt.Sprintf(garageConfig, loopback(tb), secretKey, g.Addr))
	g.command.Args = []string{"server"}
	g.command.Env = append(g.command.Env, "GARAGE_CONFIG_FILE=garage.toml", "RUST_LOG=warn")
	g.launch()
	g.await("Garage answers", func() error {
		_, err := g.tool("", "status")
		return err
	})
	node, _, _ := strings.Cut(g.do("node", "id", "--quiet"), "@")
	g.do("layout", "assign", "--zone", "here", "--capacity", "100G", node)
	g.do("layout", "apply", "--version", "1")
	g.do("key", "import", "--yes", accessKey, secretKey)
	g.do("bucket", "create", bucketName)
	g.do("bucket", "allow", "--read", "--write", "--owner", "--key", accessKey, bucketName)
	g.awaitBucket()
	return g
}

// SetQuota takes a size such as 1MiB, or none.
func (g Garage) SetQuota(size string) { g.do("bucket", "set-quotas", "--max-size", size, bucketName) }

func (g Garage) do(args ...string) string {
	g.tb.Helper()
	out, err := g.tool("", args...)
	must(g.tb, err)
	return out
}
