package connections

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/pase"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// remoteIBMi is the queue manager ORDERS, with unsaved receivers, on a system behind sshd.
// The name of its library has every special character that a name may have.
type remoteIBMi struct {
	*sshtest.Server
	t                *testing.T
	dir, estate, bin string
}

func newRemoteIBMi(t *testing.T, profile string) *remoteIBMi {
	t.Helper()
	testrun.Integration(t)
	t.Parallel()
	r := &remoteIBMi{t: t, dir: t.TempDir()}
	r.estate = filepath.Join(r.dir, "estate")
	r.sim("init", "ORDERS", "--library", "QM$A#@.1", "--zone", "America/St_Johns", "--threshold", "512KiB", "--no-sync")
	r.Server, r.bin = harness.ServeIBMi(t, r.estate, profile)
	r.sim("workload", "ORDERS", "office", "--seed", "7")
	r.sim("advance", "130m")
	r.sim("cl", "ORDERS", "CRTLIB LIB($VAULT)", "CRTUSRPRF USRPRF(MQHK) PASSWORD(*NONE)")
	for kind, block := range map[string]string{"ssh": sshtest.Block(r.Endpoint), "sim": "connection \"sim\" {\nestate = \"../estate\"\n}\n"} {
		site := "store \"vault\" {\nkind = \"directory\"\nlibrary = \"$VAULT\"\npath = \"../vault\"\nsame_filesystem = " + strconv.FormatBool(kind == "sim") + "\n}\n" +
			"queue_manager \"ORDERS\" {\nplatform = \"ibmi\"\nzone = \"America/St_Johns\"\n" + block + "}\n" + harness.WithoutImages("aggressive")
		if err := errors.Join(os.Mkdir(filepath.Join(r.dir, kind), 0o700), os.WriteFile(filepath.Join(r.dir, kind, "site.hcl"), []byte(site), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func (r *remoteIBMi) sim(args ...string) string {
	r.t.Helper()
	return harness.Run(r.t, append([]string{"sim", "--estate", r.estate}, args...)...)
}

// flags returns the flags that select a kind of connection.
func (r *remoteIBMi) flags(kind string) []string {
	return []string{"--config", filepath.Join(r.dir, kind), "--state", filepath.Join(r.dir, kind+"-state")}
}

// expect runs mqhk over SSH. Its output must match pattern.
func (r *remoteIBMi) expect(pattern string, args ...string) {
	r.t.Helper()
	var out strings.Builder
	harness.Execute(append(r.flags("ssh"), args...), &out, &out)
	r.t.Logf("mqhk %s\n%s", strings.Join(args, " "), &out)
	if !regexp.MustCompile(pattern).MatchString(out.String()) {
		r.t.Fatalf("the output does not match %s", pattern)
	}
}

// wrapSystem replaces the utility "system" with a script, in which "$0.sim" is the original.
func (r *remoteIBMi) wrapSystem(script string) {
	r.t.Helper()
	system := filepath.Join(r.bin, "system")
	if _, err := os.Stat(system + ".sim"); err != nil {
		if err := os.Rename(system, system+".sim"); err != nil {
			r.t.Fatal(err)
		}
	}
	if err := os.WriteFile(system, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		r.t.Fatal(err)
	}
}

// The real db2 utility exits with 1 if it finds no rows, and with 2 after a warning.
func TestIBMiDb2ExitCodesOverSSH(t *testing.T) {
	r := newRemoteIBMi(t, "QMQM")
	const warning = `printf '%s\n' ' **** CLI ERROR *****' ' SQLSTATE: 01548' 'NATIVE ERROR CODE: 551' 'Not authorized.'; `
	for _, db2 := range []string{`"$0.sim" "$@" && exit 1`, warning + `"$0.sim" "$@" && exit 2`} {
		r.wrapSystem(`case $* in *QZDFMDB2*) ` + db2 + `;; *) exec "$0.sim" "$@"; esac`)
		r.expect(`would archive [1-9].* is ok`, "plan", "--policy", "aggressive")
	}

	r.wrapSystem(`echo 'DB2>'`)
	r.expect(`STRTCPSVR`, "plan", "--policy", "aggressive")
}

func TestIBMiDryRunOverSSH(t *testing.T) {
	r := newRemoteIBMi(t, "QMQM")
	// SQL and MQSC are sent on standard input, which the server does not log.
	r.wrapSystem(`tee -a "$0.log" | "$0.sim" "$@"`)
	unchanged := harness.SnapshotDir(t, r.estate)
	plan := func(kind string) any {
		target := harness.PlanJSON(t, append(r.flags(kind), "--policy", "aggressive")...)["targets"].([]any)[0].(map[string]any)
		delete(target, "log_space") // the simulated disk is unlimited, which ASP_INFO cannot express
		return target
	}
	want := plan("sim")
	if diff := cmp.Diff(want, plan("ssh")); diff != "" || !strings.Contains(fmt.Sprint(want), "DLTJRNRCV") {
		t.Errorf("the plan deletes nothing, or differs (-sim +ssh): %s", diff)
	}
	transcript := filepath.Join(r.dir, "orders.mqt")
	r.expect(`^$`, "target", "record", "--target", "ORDERS", "-o", transcript)
	if replayed := harness.Run(t, "plan", "--policy", "aggressive", "--fail-on", "never", "--format", "script", "--transcript", transcript); !strings.Contains(replayed, "AMQA000000") {
		t.Errorf("plan on the transcript:\n%s", replayed)
	}

	if diff := cmp.Diff(unchanged, harness.SnapshotDir(t, r.estate)); diff != "" {
		t.Errorf("the estate changed: %s", diff)
	}
	readOnly := regexp.MustCompile(`' 'sh' 'system' '(CALL PGM\(QSYS/QZDFMDB2\) PARM\([^;()]*\)|QMQM/RUNMQSC MQMNAME\(ORDERS\))'$`)
	for _, command := range r.Commands() {
		if !readOnly.MatchString(command) && command != "sftp-server" {
			t.Errorf("sent %s", command)
		}
	}
	input, _ := os.ReadFile(filepath.Join(r.bin, "system.log"))
	if !regexp.MustCompile(`^((SELECT|WITH R \(N, T, L\) AS \(SELECT) [^;\n]*;\n|DISPLAY .*\n|end\n)+$`).Match(input) || strings.Contains(string(input), "QSYS2.ASSOCIATE") {
		t.Errorf("sent this input:\n%s", input)
	}
}

// A restart needs the receivers that the policy archived and deleted.
func TestIBMiArchiveAndRestoreOverSSH(t *testing.T) {
	r := newRemoteIBMi(t, "QMQM")
	r.expect(`would archive [1-9]`, "run", "--policy", "aggressive")
	r.expect(`APPLY: archived [1-9][0-9]* and deleted [1-9]`, "run", "--policy", "aggressive", "--apply")
	r.sim("fault", "ORDERS", "crash")
	var out strings.Builder
	if harness.Execute([]string{"sim", "--estate", r.estate, "cl", "ORDERS", "STRMQM MQMNAME(ORDERS)"}, &out, &out); !strings.Contains(out.String(), "AMQ7432") {
		t.Fatalf("restart without the receivers: %s", &out)
	}
	r.expect(`done +QM\$A#@\.1/AMQA000000`, "archive", "restore", "ORDERS", "--needed", "--verbose")
	r.sim("cl", "ORDERS", "STRMQM MQMNAME(ORDERS)")
	if left, _ := filepath.Glob(filepath.Join(r.estate, "systems", "*", "QSYS.LIB", "*", "*.SAVF")); len(left) > 0 {
		t.Errorf("save files were left: %q", left)
	}
}

// RUNMQSC writes in the language of the installation and the character set of the job.
func TestIBMiInAnotherLanguageOverSSH(t *testing.T) {
	for name, language := range map[string]struct {
		encoding.Encoding
		banner, details, count string
	}{
		"German":   {charmap.ISO8859_1, "MQSC für Warteschlangenmanager ORDERS wird gestartet.", "Details für das Objekt anzeigen.", "Ein MQSC-Befehl gelesen."},
		"Japanese": {japanese.ShiftJIS, "キュー・マネージャー ORDERS に対して MQSC を始動中です。", "状況の内容を表示します。", "MQSC コマンドを 1 つ読み取りました。"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRemoteIBMi(t, "QMQM")
			translate := func(count string) {
				t.Helper()
				escape := func(text string) string { // a second byte can be a backslash
					encoded, err := language.NewEncoder().String(text)
					if err != nil {
						t.Fatal(err)
					}
					return strings.ReplaceAll(encoded, `\`, `\\`)
				}
				r.wrapSystem(`case $* in *RUNMQSC*) "$0.sim" "$@" | LC_ALL=C sed -e 's/^Starting MQSC.*/` + escape(language.banner) +
					`/' -e 's/^\(AMQ[0-9]*I:\).*/\1 ` + escape(language.details) + `/' -e 's/^One MQSC.*/` + escape(count) + `/';; *) exec "$0.sim" "$@"; esac`)
			}
			translate("")
			r.expect(`RUNMQSC\s+is\s+incomplete`, "run", "--policy", "conservative")

			translate(language.count)
			transcript := filepath.Join(r.dir, "orders.mqt")
			r.expect(`^$`, "target", "record", "--target", "ORDERS", "-o", transcript)
			if plan := harness.Run(t, "plan", "--policy", "conservative", "--format", "script", "--transcript", transcript); !strings.Contains(plan, "RCDMQMIMG") {
				t.Errorf("plan on the transcript:\n%s", plan)
			}
			r.expect(`(?s) is ok.*done +RCDMQMIMG`, "run", "--policy", "conservative", "--apply", "--verbose")
		})
	}
}

func TestIBMiCheckOverSSH(t *testing.T) {
	r := newRemoteIBMi(t, "MQHK")
	r.expect(`(?s)user profile MQHK.*no +required +plan +log and recovery points.*AMQ8135E.*GRTOBJAUT OBJ\(QSYS/QM\$A#@\.1\) OBJTYPE\(\*LIB\) USER\(MQHK\)`, "target", "check", "ORDERS")
	r.expect(`(?s)log-not-identified.*no\s+authority.*mqhk\s+target\s+check`, "plan", "--policy", "aggressive")

	// CHGUSRPRF replaces groups, so it must prompt if the profile has some, or may have.
	for _, edit := range []string{`/Group profile/s/\*NONE/OPS/`, `s/Group profile/Gruppenprofil/`} {
		r.wrapSystem(`case $* in *DSPUSRPRF*) "$0.sim" "$@" | sed '` + edit + `';; *) exec "$0.sim" "$@"; esac`)
		r.expect(`\? CHGUSRPRF USRPRF\(MQHK\) /\* add the group QMQMADM`, "target", "check", "ORDERS")
	}

	r.expect(`yes +required +plan +SFTP`, "target", "check", "ORDERS")
	if err := os.WriteFile(filepath.Join(r.bin, "sftp-server"), []byte("#!/bin/sh\necho Welcome\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	r.expect(`no +required +plan +SFTP.*\n.*login scripts must print nothing`, "target", "check", "ORDERS")
}

// The deletion of an unsaved receiver waits for a reply, without a deadline. The transport
// reports the message and ends the job, and the receiver remains.
func TestIBMiInquiryOverSSH(t *testing.T) {
	r := newRemoteIBMi(t, "QMQM")
	if err := os.RemoveAll(r.bin); err != nil { // a job that is to be ended needs a process of its own
		t.Fatal(err)
	}
	harness.Run(t, "sim", "--estate", r.estate, "commands", r.bin, "--program", harness.WriteMqhkWrapper(t, t.TempDir()))
	job, err := pase.New(new(ssh.Pool).Client(ssh.Settings{Endpoint: r.Endpoint}), 0).OpenCLJob(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer job.Close()
	remove := sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: "DLTJRNRCV JRNRCV(QM$A#@.1/AMQA000000)"}
	_, err = job.Run(t.Context(), remove)
	t.Log(err)
	timeout, inquiry := new(connect.TimeoutError), new(connect.MessageError)
	if !errors.As(err, &timeout) || !timeout.JobEnded || !errors.As(err, &inquiry) || inquiry.ID != "CPA7025" {
		t.Fatalf("got %v", err)
	}
	// This fails if the receiver is gone or the job still locks it.
	remove.Text += " DLTOPT(*IGNINQMSG)"
	if _, err := job.Run(t.Context(), remove); err != nil {
		t.Error(err)
	}
	if _, err := job.Run(t.Context(), remove); connect.Outcome(err) != sdk.Failed {
		t.Errorf("deleting a receiver twice: got %v", err)
	}
}
