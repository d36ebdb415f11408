package connections

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/internal/testutil/s3test"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// TestS3Store runs its scripts against a real S3 server.
func TestS3Store(t *testing.T) {
	server := s3test.Start(t)
	faults := map[string]s3test.Fault{"cut-uploads": {AfterSent: 4 << 10}, "repair": {}}
	// "s3 no-writes" and "s3 no-requests" check the requests since the previous s3
	// command. Any other argument names a fault.
	cmdS3 := func(ts *testscript.TestScript, _ bool, args []string) {
		for _, request := range server.TakeRequests() {
			if args[0] == "no-requests" || args[0] == "no-writes" && !strings.HasPrefix(request, "GET ") {
				ts.Fatalf("unexpected request %s", request)
			}
		}
		server.SetFault(faults[args[0]])
	}
	params := harness.ScriptParams(t)
	params.Dir = "testdata/s3"
	params.Cmds["s3"] = cmdS3
	gateway := server.StartGateway(t)
	params.Cmds["gateway"] = gatewayCommand(gateway)
	params.Cmds["locked"] = lockedCommand(t, server)
	commonSetup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		env.Setenv("ENDPOINT", server.Endpoint)
		env.Setenv("GATEWAY", gateway.Endpoint)
		env.Setenv("BUCKET_DIR", server.Dir)
		env.Setenv("ACCESS_KEY", s3test.AccessKey)
		env.Setenv("SECRET_KEY", s3test.SecretKey)
		for _, name := range []string{"RIGHT_KEY", "WRONG_KEY"} {
			identity, err := age.GenerateX25519Identity()
			if err != nil {
				return err
			}
			env.Setenv(name, identity.String())
		}
		return commonSetup(env)
	}
	harness.RunScriptsWith(t, params)
}

// gatewayCommand returns the script command that sets the rules of $GATEWAY. "gateway CLASS PATTERN
// [readable]" moves the matching objects to a storage class, and "gateway ceph" refuses quoted ETags.
func gatewayCommand(gateway *s3test.Gateway) func(*testscript.TestScript, bool, []string) {
	return func(_ *testscript.TestScript, _ bool, args []string) {
		if args[0] == "ceph" {
			gateway.SetRules(s3test.Rules{RefusesQuotedETag: true})
			return
		}
		gateway.SetRules(s3test.Rules{Class: args[0], Moved: regexp.MustCompile(args[1]), IsReadable: len(args) > 2})
	}
}

// lockedCommand creates the bucket "locked", and returns its script command. "locked remember"
// notes the current version of each object, "locked attack" tries to destroy those, and
// "locked download DIR" fetches them.
func lockedCommand(t *testing.T, server *s3test.Server) func(*testscript.TestScript, bool, []string) {
	t.Helper()
	ctx := t.Context()
	bucket, err := server.NewLockedBucket(ctx, "locked")
	if err != nil {
		t.Fatal(err)
	}
	server.TakeRequests()
	versions := map[string]string{}
	return func(ts *testscript.TestScript, _ bool, args []string) {
		switch args[0] {
		case "remember":
			clear(versions)
			for object := range bucket.Versions(ctx) {
				ts.Check(object.Err)
				if object.IsLatest && !object.IsDeleteMarker {
					versions[object.Key] = object.VersionID
				}
			}
		case "attack":
			for key, version := range versions {
				ts.Check(bucket.Overwrite(ctx, key))
				ts.Check(bucket.Delete(ctx, key, ""))
				if bucket.Delete(ctx, key, version) == nil {
					ts.Fatalf("a locked version of %s was deleted", key)
				}
			}
		default:
			for key, version := range versions {
				ts.Check(bucket.Download(ctx, key, version, filepath.Join(ts.MkAbs(args[1]), key)))
			}
		}
	}
}
