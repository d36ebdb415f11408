package connections

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// checkSite creates a queue manager with old extents and an old trace file.
const checkSite = `
mqhk sim init QM1 --platform multiplatforms --pages 64 --primaries 10 --no-sync
mqhk sim workload QM1 office --seed 7
mqhk sim advance 3h
mqhk sim commands bin --program "$(command -v mqhk)"
printf '#!/bin/sh\necho "$(/usr/bin/id),1414(mqm)"\n' >bin/id
chmod +x bin/id
mkdir -m 700 mqhk.d vault extra
echo trace >$MQ/trace/AMQ1.0.TRC
touch -t 200001010000 $MQ/trace/AMQ1.0.TRC extra/AMQ2.0.TRC
cat >mqhk.d/site.hcl <<END
store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
}
queue_manager "QM1" {
  platform = "multiplatforms"
  zone     = "UTC"
  connection "local" {
    bin  = "$PWD/bin"
    data = "$MQ"
  }
}
policy "site" {
  mode = "apply"
  extends = "aggressive"

  recovery_window = "0s"
  task "diagnostics" "diagnostics" {
    directories = ["$PWD/extra"]
  }
}
END
mqhk run
`

// checkWork fails unless an apply and a restore do all their work.
const checkWork = `
mqhk run --apply
test ! -e $MQ/trace/AMQ1.0.TRC
test ! -e extra/AMQ2.0.TRC
test ! -e $LOG/S0000000.LOG
mqhk archive restore QM1 --document configuration --to restored
mqhk archive restore QM1 S0000000.LOG
test -e $LOG/S0000000.LOG
grep -q S0000000 $LOG/../mqhk.json
`

// keepExtents turns media images off. They would replace all extents with new ones.
const keepExtents = `; sed -i '/extends/a task "archive" "extents" {\nconfig {\nrecord_images = false\n}\n}' mqhk.d/site.hcl`

// Root changes one thing at a time. For an unprivileged user, target check must then fail if
// and only if an apply or a restore does.
func TestTargetCheckAgreesWithApplyAndRestore(t *testing.T) {
	testrun.Integration(t)
	if os.Getuid() != 0 {
		t.Skip("only root can change owners")
	}
	t.Parallel()
	const root, user = 0, 65534
	dir := t.TempDir()
	self, _ := os.Executable()
	run := func(id uint32, script string) (string, error) {
		cmd := exec.Command("sh", "-ec", "cd site\n"+script)
		data := dir + "/site/estate/systems/SYS1/var/mqm"
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id}}
		cmd.Env = []string{"PATH=" + dir + ":" + dir + "/site/bin:/usr/bin:/bin", "MQHK_STATE=state", "MQ=" + data, "LOG=" + data + "/log/QM1/active",
			"SELF=" + self, harness.EnvTestBuild + "=1", harness.EnvSelfHash + "=" + os.Getenv(harness.EnvSelfHash)}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	must := func(t *testing.T, id uint32, script string) {
		if out, err := run(id, script); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	os.Mkdir(filepath.Join(dir, "site"), 0o755)
	must(t, root, `cp "$SELF" ../mqhk; chmod 755 ../mqhk .. ../..; chown 65534:65534 .`)
	must(t, user, checkSite)
	must(t, root, `cp -a . ../intact`)

	for i, test := range []struct{ name, change, failure string }{
		{"intact", ``, ``},
		{"read-only file system", `mount --bind -o ro extra extra`, `delete in .*/extra\n.*read-only`},
		{"log directory", `chmod 550 $LOG`, `delete in .*/active`},
		{"sticky log directory", `chown 1 $LOG $LOG/S0000000.LOG; chmod +t $LOG`, `delete in .*/active\n.*sticky`},
		{"sticky, with own files", `chown 1 $LOG $MQ/trace; chmod +t $LOG $MQ/trace`, ``},
		{"unreadable extent", `chmod 0 $LOG/S0000000.LOG`, `read the extents`},
		{"owner of the extents", `chown 1 $LOG/*` + keepExtents, `owner matches`},
		{"group of the extents", `chgrp 1 $LOG/*` + keepExtents, `owner matches`},
		{"inherited group", `chgrp 1 $LOG $LOG/*; chmod g+s $LOG` + keepExtents, ``},
		{"directory of mqhk.json", `chmod 550 $LOG/..`, `write .*mqhk.json`},
		{"mqhk.json in a sticky directory", `cd $LOG/..; echo {} >mqhk.json; chmod 644 mqhk.json; chown 1 .; chmod +t .`, `write .*mqhk.json`},
		{"damaged mqhk.json", `echo x >$LOG/../mqhk.json`, `read mqhk.json`},
		{"unlistable trace directory", `chmod 330 $MQ/trace`, `list .*/trace`},
		{"trace directory", `chmod 550 $MQ/trace`, `delete in .*/trace`},
		{"sticky trace directory", `chown -R 1 $MQ/trace; chmod +t $MQ/trace`, `delete in .*/trace\n.*sticky`},
		{"unreadable trace", `chmod 0 $MQ/trace/*`, `read the files in .*/trace`},
		{"protected directory", `touch extra/qm.ini`, `dry run of diagnostics`},
		{"dmpmqcfg", `rm bin/dmpmqcfg`, `dry run of configbackup`},
		{"no rcdmqimg", `rm bin/rcdmqimg`, `rcdmqimg`},
		{"rcdmqimg", `chmod a-x bin/rcdmqimg`, `rcdmqimg`},
		{"ledger", `f=$(find state -name ledger.db); chown 0 $f; chmod 644 $f`, `state directory`},
		{"store", `mkdir vault/QM1.qm`, `store vault`},
	} {
		t.Run(test.name, func(t *testing.T) {
			if i%3 != 0 {
				testrun.NightlyOnly(t, "each case starts many processes")
			}
			must(t, root, `cd ..; rm -r site; cp -a intact site`)
			defer syscall.Unmount(dir+"/site/extra", 0)
			if out, err := run(root, test.change); err != nil && strings.HasPrefix(test.change, "mount") {
				t.Skip("cannot mount file systems here: ", out)
			} else if err != nil {
				t.Fatal(out)
			}
			works := test.failure == ""
			out, err := run(user, "mqhk target check")
			if (err == nil) != works || !works && !regexp.MustCompile(`no +required .*`+test.failure).MatchString(out) {
				t.Errorf("target check: %v, want the failure %q\n%s", err, test.failure, out)
			}
			if i > 0 && !testrun.Nightly() {
				return
			}
			if out, err := run(user, checkWork); (err == nil) != works {
				t.Errorf("apply and restore: %v\n%s", err, out)
			}
		})
	}
}
