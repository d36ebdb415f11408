package connections

import (
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// Archive logs are planned, migrated and deleted through mqweb and z/OSMF as they are
// through connection "sim".
func TestArchiveLogsThroughZOSMF(t *testing.T) {
	testrun.Integration(t)
	estate, dir := servetest.NewEstate(t), t.TempDir()
	server := servetest.Start(t, estate)
	login := fmt.Sprintf("url = %q\nuser = %q\npassword = file(%q)\nca_file = %q\n", server.URL, server.User, server.PasswordFile, server.CAFile)
	for name, connection := range map[string]string{
		"sim":  fmt.Sprintf("connection \"sim\" {\nestate = %q\n}\n", estate),
		"rest": "connection \"mqweb\" {\n" + login + "}\nconnection \"zosmf\" {\n" + login + "bsds = [\"MQ.*.BSDS01\"]\nmember_systems = [\"QM01=SYSA\"]\n}\n",
	} {
		config := "sharing_group \"QSG1\" {\nmembers = [\"QM01\", \"QM02\", \"QMBK\"]\nbackup_queue_manager = \"QMBK\"\nzone = \"Europe/Berlin\"\n" + connection + "}\n"
		for operation, strategy := range map[string]string{"migrate": "fast-startup", "delete": "conservative"} {
			// Each has a file of its own, because in one configuration "migrate" would keep what "delete" removes.
			policy := fmt.Sprintf("policy %q {\nmode = \"apply\"\ntask \"archive\" \"logs\" {\ntargets = [\"zos/*\"]\nstrategy = %q\nallow = [\"%[1]s-archive-logs\"]\n}\n}\n", operation, strategy)
			harness.WriteFile(t, filepath.Join(dir, operation+".hcl"), policy)
		}
		harness.WriteFile(t, filepath.Join(dir, name, "site.hcl"), config)
	}
	through := func(connection string, args ...string) []string {
		return append(args, "--config", filepath.Join(dir, connection), "--state", filepath.Join(dir, "state"))
	}
	mqsc := func(member, command string) {
		harness.Run(t, "sim", "mqsc", member, command, "--estate", estate)
		harness.Run(t, "sim", "advance", "15m", "--estate", estate)
	}
	for range 4 {
		mqsc("QM01", "ARCHIVE LOG")
	}
	mqsc("QMBK", "BACKUP CFSTRUCT(*)")
	harness.RunNote(t, through("sim", "note", "pageset-backup", "QSG1", "tape 1")...)

	run := func(connection, policy string, flags ...string) map[string]any {
		args := through(connection, "run", "--policy", filepath.Join(dir, policy+".hcl"), "--format", "json")
		target := harness.RunJSONReport(t, append(args, flags...))["targets"].([]any)[0].(map[string]any)
		return map[string]any{"segments": target["segments"], "actions": target["actions"]}
	}
	for _, step := range []struct{ policy, message string }{{"migrate", "ARC1000I"}, {"delete", "IDC0550I"}} {
		before, first := run("sim", step.policy), len(server.Requests())
		if got := run("rest", step.policy); !reflect.DeepEqual(got, before) {
			t.Errorf("%s: got the plan\n%v\nwant\n%v", step.policy, got, before)
		}
		for _, request := range server.Requests()[first:] {
			if request.Changes {
				t.Errorf("a dry run sent %+v", request)
			}
		}
		actions := run("rest", step.policy, "--apply")["actions"].([]any)
		for _, action := range actions {
			if text := fmt.Sprint(action); !strings.Contains(text, "outcome:done") || !strings.Contains(text, step.message) {
				t.Errorf("%s: got the action %s", step.policy, text)
			}
		}
		if len(actions) == 0 || reflect.DeepEqual(run("sim", step.policy), before) {
			t.Errorf("%s: %d actions changed nothing", step.policy, len(actions))
		}
	}
	jobs := 0
	for _, request := range server.Requests() {
		if request.Method == "PUT" {
			jobs++
		} else if request.Method == "DELETE" && strings.HasPrefix(request.Path, "/zosmf/") {
			jobs--
		}
	}
	if jobs != 0 {
		t.Errorf("%d jobs were not purged", jobs)
	}
}
