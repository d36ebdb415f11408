package store_test

import (
	"path/filepath"
	"strconv"
	"testing"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/s3store"
	"github.com/mqhk/mqhk/internal/testutil/s3test"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// TestS3Conformance runs the tests of this package on a real S3 server. Package s3store
// tests what is specific to S3.
func TestS3Conformance(t *testing.T) {
	testrun.Integration(t)
	server := s3test.Start(t)
	stores := 0
	inBucket := func(t *testing.T, config *store.Config) {
		t.Helper()
		if filepath.Dir(config.Path) != server.Dir { // otherwise the test reopens a store
			stores++
			config.Path = filepath.Join(server.Dir, strconv.Itoa(stores))
		}
		var err error
		config.Bucket, err = s3store.NewBucket(s3store.Config{
			Endpoint: server.Endpoint, AllowHTTP: true, Bucket: s3test.Bucket, Prefix: filepath.Base(config.Path),
			AccessKey: s3test.AccessKey, SecretKey: s3test.SecretKey,
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	store.RunConformance(t, inBucket)
	t.Run("RestoreWithoutMqhk", func(t *testing.T) { store.RunRestoreWithoutMqhk(t, inBucket) })
}
