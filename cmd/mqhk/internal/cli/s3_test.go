package cli

import (
	"os"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/internal/testutil/s3test"
)

// TestS3Store runs testdata/s3.txtar against a real S3 server.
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
	testscript.RunT(sequentialT{t}, testscript.Params{
		Files: []string{"testdata/s3.txtar"},
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"mqhk": cmdMqhk, "exits": cmdExits, "damage": cmdDamage, "edit": cmdEdit, "s3": cmdS3},
		Setup: func(env *testscript.Env) error {
			for _, name := range []string{"GOGC", envSelfHash} {
				env.Setenv(name, os.Getenv(name))
			}
			env.Setenv("PATH", installMqhk(t)+string(os.PathListSeparator)+env.Getenv("PATH"))
			env.Setenv("XDG_CONFIG_HOME", env.WorkDir+"/config")
			env.Setenv("XDG_STATE_HOME", env.WorkDir+"/state")
			env.Setenv("ENDPOINT", server.Endpoint)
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
			return nil
		},
	})
}
