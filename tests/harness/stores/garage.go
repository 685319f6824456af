package stores

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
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

// Garage is a single-node cluster of the S3 server Garage.
type Garage struct{ *Server }

// StartGarage starts a Garage server, and waits until its bucket accepts objects.
func StartGarage(tb testing.TB) Garage {
	tb.Helper()
	g := Garage{newServer(tb, Program(tb, "garage", "2.2", "garage"), "garage")}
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

// SetQuota limits the bucket's size. `size` is a value such as "1MiB", or "none".
func (g Garage) SetQuota(size string) { g.do("bucket", "set-quotas", "--max-size", size, bucketName) }

// LoseBlock deletes the data block with the given content from Garage's disk, while Garage still lists the object.
// Only an object of 3 KiB to 1 MiB is stored as a single block.
func (g Garage) LoseBlock(tb testing.TB, content []byte) {
	tb.Helper()
	isLost := false
	must(tb, filepath.WalkDir(filepath.Join(g.command.Dir, "data"), func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		// Read errors are ignored, because Garage may just have renamed an unrelated block.
		if block, err := os.ReadFile(name); err != nil || !bytes.Equal(block, content) {
			return nil
		}
		isLost = true
		return os.Remove(name)
	}))
	if !isLost {
		tb.Fatalf("Garage has no block with these %d bytes", len(content))
	}
}

func (g Garage) do(args ...string) string {
	g.tb.Helper()
	out, err := g.tool("", args...)
	must(g.tb, err)
	return out
}
