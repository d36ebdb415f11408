package s3test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// StartSeaweedFS is like [Start] for a second implementation of S3. The server has no Dir.
func StartSeaweedFS(tb testing.TB) *Server {
	tb.Helper()
	binary := program.Require(tb, "weed")
	port := freePort(tb)
	args := []string{
		"server", "-s3", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-dir=" + tb.TempDir(), "-master.telemetry=false",
		"-master.volumeSizeLimitMB=64", "-volume.max=100", "-s3.port.iceberg=0", "-s3.port=" + port, "-s3.port.grpc=" + freePort(tb),
	}
	for _, part := range []string{"master", "volume", "filer"} {
		args = append(args, fmt.Sprintf("-%s.port=%s", part, freePort(tb)), fmt.Sprintf("-%s.port.grpc=%s", part, freePort(tb)))
	}
	cmd := exec.CommandContext(tb.Context(), binary, args...)
	cmd.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID="+AccessKey, "AWS_SECRET_ACCESS_KEY="+SecretKey)
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = cmd.Wait() })

	s := new(Server)
	s.startProxy(tb, "tcp", "127.0.0.1:"+port)
	client, err := s.newClient()
	if err != nil {
		tb.Fatal(err)
	}
	testrun.Until(tb, "SeaweedFS creates a bucket", func() bool {
		return client.MakeBucket(tb.Context(), Bucket, minio.MakeBucketOptions{}) == nil
	})
	return s
}

func freePort(tb testing.TB) string {
	tb.Helper()
	listener, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	return port
}
