package stores

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"holdfast/tests/harness/rig"
)

const seaweedIdentities = `{"identities": [{"name": "rig", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin"]}]}`

// SeaweedFS is an S3 server that runs the SeaweedFS master, volume server, filer and gateway in one process.
type SeaweedFS struct {
	*Server
	master string // master is the master's address, as host:port.grpcPort.
}

// StartSeaweedFS starts a SeaweedFS server, and waits until its bucket accepts objects.
func StartSeaweedFS(tb testing.TB) SeaweedFS {
	tb.Helper()
	s := SeaweedFS{Server: newServer(tb, Program(tb, "seaweedfs", "4.18", "weed"), "us-east-1")}
	s.write("s3.json", fmt.Sprintf(seaweedIdentities, accessKey, secretKey))
	_, s3Port, _ := strings.Cut(s.Addr, ":")
	masterPort, masterRPC := rig.FreePort(tb), rig.FreePort(tb)
	s.master = fmt.Sprintf("127.0.0.1:%d.%d", masterPort, masterRPC)
	s.command.Args = []string{"server", "-dir=.", "-master.telemetry=false", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-s3", "-s3.ip.bind=127.0.0.1", "-s3.port.iceberg=0", "-s3.config=s3.json", "-s3.port=" + s3Port,
		"-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
		"-master.volumeSizeLimitMB=256", "-volume.max=64", "-volume.minFreeSpace=100MiB", "-master.electionTimeout=1s",
		fmt.Sprint("-master.port=", masterPort), fmt.Sprint("-master.port.grpc=", masterRPC)}
	for _, port := range []string{"volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		s.command.Args = append(s.command.Args, fmt.Sprint("-", port, "=", rig.FreePort(tb)))
	}
	s.launch()
	s.await("SeaweedFS listens", func() error {
		c, err := net.Dial("tcp", s.Addr)
		if err != nil {
			return err
		}
		return c.Close()
	})
	s.shell("s3.bucket.create -name "+bucketName, "created bucket")
	s.shell("fs.configure -locationPrefix=/buckets/ -fsync -apply", `"fsync": true`)
	s.awaitBucket()
	return s
}

// ExceedQuota sets a quota of 1 MiB, and waits until the bucket is read-only. The bucket must already hold more
// than 1 MiB.
func (s SeaweedFS) ExceedQuota() {
	s.shell("s3.bucket.quota -name "+bucketName+" -op set -sizeMB 1\ns3.bucket.quota.enforce -apply", "read only")
}

// shell repeats a command in the SeaweedFS shell until the output contains `says`. The exit status is useless,
// because the shell always exits with 0.
func (s SeaweedFS) shell(command, says string) {
	s.tb.Helper()
	s.await(command, func() error {
		out, err := s.tool(command+"\n", "shell", "-master="+s.master)
		if !strings.Contains(strings.Join(strings.Fields(out), " "), says) {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}
