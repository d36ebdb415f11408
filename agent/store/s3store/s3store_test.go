package s3store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/s3test"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// TestS3Conformance in package store runs the tests that all stores have in common.

func configOf(server *s3test.Server) Config {
	return Config{Endpoint: server.Endpoint, AllowHTTP: true, Bucket: s3test.Bucket, AccessKey: s3test.AccessKey, SecretKey: s3test.SecretKey, patience: time.Second / 2}
}

// newStore returns a store that shares no state with any other, like one on another host.
func newStore(t *testing.T, config Config) *Store {
	t.Helper()
	s, err := New(config, store.Config{Name: "offsite", Compress: true, FullSpeed: true})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func extent(number int) recovery.Segment {
	return recovery.Segment{ID: recovery.SegmentID{QueueManager: "qm.1", Name: fmt.Sprintf("S%07d.LOG", number)}, State: recovery.Online}
}

func incompressible(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func put(t *testing.T, s store.Store, number int, content []byte) recovery.Copy {
	t.Helper()
	c, err := s.Put(t.Context(), extent(number), store.Metadata{}, bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func list(t *testing.T, s store.Store) (copies []recovery.Copy) {
	t.Helper()
	for c, err := range s.List(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		copies = append(copies, c)
	}
	return copies
}

// assertOnlyCopy checks that the store has one intact copy and no other object.
func assertOnlyCopy(t *testing.T, server *s3test.Server, s store.Store, want []byte) {
	t.Helper()
	copies := list(t, s)
	if len(copies) != 1 || !copies[0].Verified {
		t.Fatalf("got copies %+v, want one that is verified", copies)
	}
	content, err := s.Open(t.Context(), copies[0])
	if err != nil {
		t.Fatal(err)
	}
	defer content.Close()
	if got, err := io.ReadAll(content); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes, %v; want the original content", len(got), err)
	}
	if names := objects(t, server); len(names) != 2 {
		t.Errorf("got objects %q, want a manifest and its content", names)
	}
}

func objects(t *testing.T, server *s3test.Server) (names []string) {
	t.Helper()
	err := filepath.WalkDir(server.Dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case strings.HasPrefix(entry.Name(), "."): // the server's own files
			return fs.SkipDir
		case !entry.IsDir():
			names = append(names, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func unfinishedUploads(t *testing.T, s *Store) int {
	t.Helper()
	result, err := s.bucket.client.ListMultipartUploads(t.Context(), s3test.Bucket, "", "", "", "", 0)
	if err != nil {
		t.Fatal(err)
	}
	return len(result.Uploads)
}

func assertOneLine(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
		t.Fatalf("got %v, want one line with %s", err, want)
	}
	if text := err.Error(); strings.Contains(text, s3test.AccessKey) || strings.Contains(text, s3test.SecretKey) {
		t.Errorf("%q contains a secret", text)
	}
}

func TestUploadCutHalfway(t *testing.T) {
	for name, test := range map[string]struct {
		size       int
		fault      s3test.Fault
		unfinished int
	}{
		"single":                 {1 << 20, s3test.Fault{AfterSent: 1 << 19}, 0},
		"multipart":              {minPartSize + 1<<20, s3test.Fault{AfterSent: minPartSize / 2}, 0},
		"multipart, abort fails": {minPartSize + 1<<20, s3test.Fault{AfterSent: minPartSize / 2, StayDown: true}, 1},
		"reading back":           {1 << 20, s3test.Fault{AfterReceived: 1 << 19}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, content := s3test.Start(t), incompressible(test.size)
			s := newStore(t, configOf(server))
			server.SetFault(test.fault)
			_, err := s.Put(t.Context(), extent(1), store.Metadata{}, bytes.NewReader(content))
			assertOneLine(t, err, `"endpoint"`)
			server.SetFault(s3test.Fault{})
			s = newStore(t, configOf(server))
			if copies := list(t, s); len(copies) != 0 {
				t.Errorf("got copies %+v, want none", copies)
			}
			if n := unfinishedUploads(t, s); n != test.unfinished {
				t.Errorf("got %d unfinished uploads, want %d", n, test.unfinished)
			}
			put(t, s, 1, content)
			assertOnlyCopy(t, server, s, content)
			if n := unfinishedUploads(t, s); n != 0 {
				t.Errorf("got %d unfinished uploads after the next Put, want none", n)
			}
		})
	}
}

// A part is sent before the rest of the segment is read, so memory is bounded.
func TestUploadIsStreamed(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	s := newStore(t, configOf(server))
	errRead := errors.New("broken")
	src := io.MultiReader(bytes.NewReader(incompressible(minPartSize+1<<20)), iotest.ErrReader(errRead))
	if _, err := s.Put(t.Context(), extent(1), store.Metadata{}, src); !errors.Is(err, errRead) {
		t.Errorf("got %v, want the read error", err)
	}
	if requests := strings.Join(server.TakeRequests(), "\n"); !strings.Contains(requests, "partNumber=1") {
		t.Errorf("no part was sent:\n%s", requests)
	}
	if n, names := unfinishedUploads(t, s), objects(t, server); n != 0 || len(names) != 0 {
		t.Errorf("got %d unfinished uploads and objects %q, want none", n, names)
	}
}

// A connection that breaks or stalls fails the operation, and is not taken for damage.
func TestBrokenConnection(t *testing.T) {
	t.Parallel()
	server, content := s3test.Start(t), incompressible(1<<20)
	s := newStore(t, configOf(server))
	c := put(t, s, 1, content)
	server.SetFault(s3test.Fault{AfterReceived: 1 << 19})
	assertOneLine(t, s.Verify(t.Context(), c), `"endpoint"`)

	config := configOf(server)
	config.Timeout = 300 * time.Millisecond
	server.SetFault(s3test.Fault{AfterReceived: 1 << 19, Stall: true})
	assertOneLine(t, newStore(t, config).Verify(t.Context(), c), `"timeout"`)
	server.SetFault(s3test.Fault{AfterSent: 1 << 19, Stall: true})
	_, err := newStore(t, config).Put(t.Context(), extent(2), store.Metadata{}, bytes.NewReader(content))
	assertOneLine(t, err, `"timeout"`)

	server.SetFault(s3test.Fault{})
	assertOnlyCopy(t, server, s, content)
}

// readHook calls fn when it is read, and has no data.
type readHook func()

func (fn readHook) Read([]byte) (int, error) { fn(); return 0, io.EOF }

// If another host archives the same segment during an upload, its copy stays intact and
// the slower Put fails.
func TestConcurrentHosts(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	for _, replacing := range []bool{false, true} {
		slow, fast := newStore(t, configOf(server)), newStore(t, configOf(server))
		if replacing {
			for _, name := range objects(t, server) {
				if strings.HasSuffix(name, ".zst") {
					if err := os.Truncate(name, 1); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
		var winner recovery.Copy
		src := io.MultiReader(readHook(func() { winner = put(t, fast, 1, []byte("fast")) }), strings.NewReader("slow"))
		if _, err := slow.Put(t.Context(), extent(1), store.Metadata{}, src); !errors.Is(err, store.ErrBusy) {
			t.Errorf("replacing=%t: got %v, want ErrBusy", replacing, err)
		}
		if err := slow.Verify(t.Context(), winner); err != nil {
			t.Errorf("replacing=%t: %v", replacing, err)
		}
	}
}

// Neither the requests nor the size of the responses grow with the store when a segment
// is archived, and a repeated listing in a run fetches no manifest.
func TestCostDoesNotGrowWithBucket(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	s := newStore(t, configOf(server))
	server.SetFault(s3test.Fault{AfterReceived: 4 << 10}) // a listing of all copies is larger
	var costs []int
	for i := range 20 {
		put(t, s, i, []byte("content"))
		costs = append(costs, len(server.TakeRequests()))
	}
	// The first Put also asks for the region.
	if slices.Max(costs[1:]) > 7 {
		t.Errorf("requests per Put: %v, want at most 7", costs)
	}
	server.SetFault(s3test.Fault{})
	run := store.Remember(t.Context(), store.CacheConfig{})
	countCopies := func() (count int) {
		for _, err := range s.List(run, "") {
			if err != nil {
				t.Fatal(err)
			}
			count++
		}
		return count
	}
	countCopies()
	server.TakeRequests()
	if copies, requests := countCopies(), server.TakeRequests(); copies != 20 || len(requests) != 2 {
		t.Errorf("listed %d copies with %q, want 20 with two requests", copies, requests)
	}
}

// After a Remove that fails at any request, the copy is intact or not listed, and the next
// writer leaves no object of a copy that is not listed.
func TestInterruptedRemove(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	s := newStore(t, configOf(server))
	for deletes := range 4 {
		c := put(t, s, 1, []byte("removed"))
		failing, err := store.NewRepository(store.Config{Name: "offsite", Bucket: &failingBucket{s.bucket, deletes}})
		if err != nil {
			t.Fatal(err)
		}
		if err := failing.Prune(t.Context(), c, time.Now()); (err == nil) != (deletes == 3) {
			t.Fatalf("after %d deletes: Remove returned %v", deletes, err)
		}
		put(t, s, 2, []byte("kept"))
		if deletes > 0 {
			assertOnlyCopy(t, server, s, []byte("kept"))
		} else if err := s.Verify(t.Context(), c); err != nil {
			t.Error(err)
		}
	}
}

// failingBucket fails after a number of deletes.
type failingBucket struct {
	store.Bucket
	deletes int
}

func (b *failingBucket) Delete(ctx context.Context, key string) error {
	if b.deletes--; b.deletes < 0 {
		return errors.New("broken")
	}
	return b.Bucket.Delete(ctx, key)
}

func TestWrongSettings(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	webServer := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(webServer.Close)
	for _, test := range []struct {
		change func(*Config)
		want   string
	}{
		{func(c *Config) { c.Endpoint = "s3.example.com" }, `"endpoint" must be`},
		{func(c *Config) { c.Endpoint += "/bucket" }, `"endpoint" must be`},
		{func(c *Config) { c.Endpoint = "https://user:" + c.SecretKey + "@example.com" }, `"endpoint" must be`},
		{func(c *Config) { c.Endpoint = "http://127.0.0.1:1" }, `check "endpoint"`},
		{func(c *Config) { c.Endpoint = strings.Replace(webServer.URL, "http", "https", 1) }, `check "endpoint"`},
		{func(c *Config) { c.Endpoint = webServer.URL }, `"endpoint"`},
		{func(c *Config) { c.AllowHTTP = false }, "allow_http"},
		{func(c *Config) { c.Bucket = "a/b" }, `"bucket"`},
		{func(c *Config) { c.Bucket = "other" }, `correct "bucket"`},
		{func(c *Config) { c.KMSKey = "alias/a b" }, `"kms_key"`},
		{func(c *Config) { c.Prefix = "a/../b" }, `"prefix"`},
		{func(c *Config) { c.Region = "eu-west-1" }, `check "region"`},
		{func(c *Config) { c.AccessKey += "X" }, `check "access_key"`},
		{func(c *Config) { c.SecretKey += "X" }, `check "secret_key"`},
		{func(c *Config) { c.SecretKey = "" }, `"secret_key"`},
		{func(c *Config) { c.CAFile = filepath.Join(t.TempDir(), "missing") }, `"ca_file"`},
	} {
		config := configOf(server)
		test.change(&config)
		s, err := New(config, store.Config{Name: "offsite"})
		if err == nil {
			err = s.Ping(t.Context())
		}
		assertOneLine(t, err, test.want)
	}
}

func TestCAFile(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	config := Config{Endpoint: server.URL, Bucket: s3test.Bucket, Region: "us-east-1", AccessKey: "a", SecretKey: "b"}
	assertOneLine(t, newStore(t, config).Ping(t.Context()), `"ca_file"`)
	config.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	err := os.WriteFile(config.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600)
	if err := cmp.Or(err, newStore(t, config).Ping(t.Context())); err != nil {
		t.Error(err)
	}
}

func TestCredentialsFromEnvironment(t *testing.T) {
	server := s3test.Start(t)
	noRole := httptest.NewServer(http.NotFoundHandler())
	defer noRole.Close()
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "missing"))
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", noRole.URL)
	config := configOf(server)
	config.AccessKey, config.SecretKey = "", ""
	assertOneLine(t, newStore(t, config).Ping(t.Context()), `no credentials: set "access_key"`)
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	if err := newStore(t, config).Ping(t.Context()); err != nil {
		t.Error(err)
	}
}

// A server that never responds costs one timeout, not one for each request and attempt.
func TestUnresponsiveServer(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		testrun.Receive(t, r.Context().Done())
	}))
	defer server.Close()
	s := newStore(t, Config{
		Endpoint: server.URL, AllowHTTP: true, Bucket: "bucket", Region: "local", AccessKey: "a", SecretKey: "b", Timeout: 200 * time.Millisecond,
	})
	for range 2 {
		assertOneLine(t, s.Ping(t.Context()), `"timeout"`)
	}
	if n := requests.Load(); n > 1 {
		t.Errorf("the server received %d requests, want at most 1", n)
	}
}
