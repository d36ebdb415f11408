package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The page's commands roll a backup forward on a second simulated host, to the messages of production.
func TestDrillPage(t *testing.T) {
	testrun.Integration(t)
	runner := newEmergencyRunner(t, "guides/drill.md", "")
	runner.writeStepFile("mqhk.d/policy.hcl", strings.NewReplacer(
		`"0s"`, `"4d"`,
		`store   = "vault"`, "store = \"vault\"\ntask \"archive\" \"extents\" { unsaved = \"save\" }",
	).Replace(emergencyConfig))
	root := func(estate string) string { return filepath.Join(runner.dir, estate, "systems", "SYS1", "var", "mqm") }
	moveTo := func(estate string) {
		runner.rewrite = strings.NewReplacer(
			"/drill", filepath.Join(runner.dir, "drill"),
			// The simulator lacks this command.
			"addmqinf -s QueueManager -v Name=QM1 -v Directory=QM1 -v Prefix=/var/mqm",
			`printf 'QueueManager:\n   Name=QM1\n   Directory=QM1\n   Prefix=`+root(estate)+`\n' >> `+root(estate)+"/mqs.ini",
			" /var/mqm", " "+root(estate),
		).Replace
	}
	moveTo("estate")
	runner.run("mqhk run && mqhk run --apply && mqhk sim advance 10m")
	runner.run("mkdir /drill && endmqm -i QM1 && tar -cf /drill/data.tar -C /var/mqm/qmgrs QM1 && strmqm QM1")
	runner.run("mqhk sim advance 2h && mqhk sim workload QM1 stop && rcdmqimg -m QM1 -t all '*' && mqhk run --apply")

	const listLog = "cksum /var/mqm/log/QM1/active/* /var/mqm/log/QM1/mqhk.json && mqhk hold list"
	var messages, log string
	runner.beforeCommand = map[string]func(){
		"mqhk archive restore QM1 --needed --to /drill/stored": func() {
			messages = runner.run("mqhk sim messages QM1")
			log = runner.run(listLog)
		},
		"mkdir /var/mqm/qmgrs/QM1 && tar -xpf /drill/data.tar -C /var/mqm/qmgrs": func() {
			if got := runner.run(listLog); got != log {
				t.Errorf("production has changed from\n%s\nto\n%s", log, got)
			}
			runner.run("mqhk sim init OTHER --platform multiplatforms --no-sync --estate spare && mqhk sim advance 24h --estate spare")
			runner.run("mqhk sim commands spare-bin --estate spare --program '" + filepath.Join(runner.binDir, "mqhk") + "' && cp -Pf spare-bin/* '" + runner.binDir + "'")
			moveTo("spare")
		},
		"cp /drill/stored/S*.LOG /var/mqm/log/QM1/active": func() {
			// Real hosts have the same paths, but simulated ones do not.
			runner.run("sed 's|/estate/|/spare/|' /var/mqm/qmgrs/QM1/qm.ini > qm.ini && cp qm.ini /var/mqm/qmgrs/QM1")
			runner.run("! strmqm -ns QM1 # exit 0: AMQ7017")
		},
		"endmqm -i QM1": func() {
			if got := runner.run("mqhk sim messages QM1 --estate spare"); got != messages {
				t.Errorf("the backup rolls forward to\n%s\nwant\n%s", got, messages)
			}
		},
	}
	runner.runSteps()
	runner.run("mqhk status") // production was not the one to be deleted
	runner.run("mqhk sim messages QM1")
}
