package ibmi

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
)

var update = flag.Bool("update", false, "rewrite the expected output in the scripts")

// TestScripts runs testdata/*.txt. Each action is followed by its expected output,
// indented:
//
//	> CL command        messages and output; "! " marks an escape message, "?? " a waiting job
//	? LANGUAGE text     a query to the current queue manager; "! " marks an error
//	$ verb arguments    an action that has no CL command; see script.step
//	# comment
//
// Sizes depend on the log format and are replaced by #.
func TestScripts(t *testing.T) {
	names, err := filepath.Glob(filepath.Join("testdata", "*.txt"))
	if err != nil || len(names) == 0 {
		t.Fatal("no scripts", err)
	}
	usedCommands := map[string]bool{}
	for _, name := range names {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			fx := &script{fixture: newFixture(t), usedCommands: usedCommands}
			got := fx.run(string(want))
			if *update {
				fx.must(os.WriteFile(name, []byte(got), 0o600))
			} else if diff := cmp.Diff(string(want), got); diff != "" {
				t.Error(diff)
			}
		})
	}
	for _, name := range Commands() {
		if !usedCommands[name] {
			t.Errorf("no script uses %s", name)
		}
	}
}

type script struct {
	*fixture
	usedCommands map[string]bool
	manager      *qmgr.Manager
	units        []*qmgr.Unit
}

var (
	sizePattern = regexp.MustCompile(`(?m)(Size \(K\) . . :   |receivers \(in kilobytes\)[ .]*:   |ATTACHED|ONLINE|SAVED|FREED|PARTIAL|EMPTY) *\d+$`)
	firstWord   = regexp.MustCompile(`[A-Za-z]+`)
)

// run runs the script and returns it with the actual output.
func (fx *script) run(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case strings.HasPrefix(line, "> "):
			out.WriteString(line + "\n" + fx.runCommand(line[2:]))
		case strings.HasPrefix(line, "? "):
			out.WriteString(line + "\n" + fx.runQuery(line[2:]))
		case strings.HasPrefix(line, "$ "):
			fx.step(strings.Fields(line[2:]))
			out.WriteString(line + "\n")
		case line == "" || line[0] == '#':
			out.WriteString(line + "\n")
		}
	}
	return out.String()
}

func (fx *script) runCommand(text string) string {
	fx.usedCommands[strings.ToUpper(firstWord.FindString(text))] = true
	result, err := fx.machine.Run(fx.ctx, fx.job, text)
	fx.clock.advance(2 * time.Second)
	out := strings.ReplaceAll(result.String(), "\n", "\n  ")
	var waiting *os400.Waiting
	var escaped *os400.Error
	switch {
	case errors.As(err, &waiting):
		out += "?? " + waiting.Message + " " + waiting.Object.String()
	case errors.As(err, &escaped):
		out += "! " + escaped.ID + ": " + escaped.Text
	case err != nil:
		fx.t.Errorf("%s: no escape message: %v", text, err)
	}
	for _, msg := range result.Messages {
		if msg.Text == "" || strings.Contains(msg.Text, "&") {
			fx.t.Errorf("%s: message %s has the text %q", text, msg.ID, msg.Text)
		}
	}
	return indent(out)
}

func (fx *script) runQuery(text string) string {
	language, rest, _ := strings.Cut(text, " ")
	resp, err := fx.machine.AskAs(fx.ctx, fx.job.User, mq.Query{Language: mq.Language(language), QueueManager: fx.manager.Name(), Text: rest})
	if err != nil {
		return indent("! " + err.Error())
	}
	return indent(string(resp.Body))
}

// indent masks sizes, trims each line and indents it by two spaces.
func indent(text string) string {
	var out strings.Builder
	for line := range strings.Lines(sizePattern.ReplaceAllString(strings.TrimRight(text, " \n"), "$1 #")) {
		out.WriteString(strings.TrimRight("  "+strings.TrimSpace(line), " ") + "\n")
	}
	return out.String()
}

// step performs a "$" action.
func (fx *script) step(fields []string) {
	fx.t.Helper()
	sys := fx.machine.System()
	var err error
	switch args := fields[1:]; fields[0] {
	case "manager": // NAME: create and start a queue manager with small receivers
		fx.manager = fx.fixture.startManager(args[0])
	case "use": // NAME: select the current queue manager
		fx.manager, err = fx.machine.Manager(args[0])
	case "fill": // QUEUE RECEIVERS
		n, _ := strconv.Atoi(args[1])
		fx.fillReceivers(fx.manager, args[0], n)
	case "put": // QUEUE
		_, err = fx.manager.Put(fx.ctx, args[0], engine.Message{Persistent: true, Body: []byte("order")})
	case "begin": // APPLICATION QUEUE: a unit of work with a put
		var unit *qmgr.Unit
		unit, err = fx.manager.Begin(args[0])
		fx.must(err)
		fx.units = append(fx.units, unit)
		_, err = unit.Put(fx.ctx, args[1], engine.Message{Persistent: true, Body: []byte("order")})
	case "prepare": // the newest unit of work
		err = fx.units[len(fx.units)-1].Prepare(fx.ctx, []byte("XID"))
	case "volatile": // QUEUE: a message that is not persistent
		_, err = fx.manager.Put(fx.ctx, args[0], engine.Message{Body: []byte("order")})
	case "crash":
		err = fx.manager.Crash(fx.ctx)
	case "damage": // QUEUE, *MQM or *CTLG
		err = fx.manager.Damage(fx.ctx, args[0])
	case "lock": // RECEIVER
		err = sys.Lock(os400.ID{Library: fx.manager.Library(), Name: args[0]}, "000002/QSECOFR/CDC")
	case "unlock":
		err = sys.Unlock(os400.ID{Library: fx.manager.Library(), Name: args[0]}, "000002/QSECOFR/CDC")
	case "lose": // RECEIVER
		err = sys.Remove(os400.ID{Library: fx.manager.Library(), Name: args[0]})
	case "pass": // DURATION
		var d time.Duration
		d, err = time.ParseDuration(args[0])
		fx.must(err)
		fx.runFor(d)
	case "job":
		fx.job = &os400.Job{Name: fmt.Sprintf("%06d/QMQM/%s", len(args[0]), args[0]), User: "QMQM"}
	case "user": // NAME: run the following commands as this user
		fx.job = &os400.Job{Name: "000003/" + args[0] + "/NIGHTLY", User: args[0]}
	default:
		fx.t.Fatalf("no step %q", fields)
	}
	fx.must(err)
}
