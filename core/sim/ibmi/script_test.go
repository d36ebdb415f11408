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
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

var update = flag.Bool("update", false, "rewrite the expected output in the scripts")

// TestScripts runs the scripts testdata/*.txt and checks that together they use every CL
// command. A script has the following kinds of line. Commands and queries are followed by
// their expected output, indented:
//
//	> CL command        "! " in the output marks an escape message, "?? " a job that waits for a reply
//	? LANGUAGE text     a query to the current queue manager; "! " in the output marks an error
//	$ verb arguments    an action that has no CL command; see script.runAction
//	# comment
//
// Sizes in the output depend on the log format and are replaced by #.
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
			runner := &script{fixture: newFixture(t), usedCommands: usedCommands}
			got := runner.run(string(want))
			if *update {
				runner.must(os.WriteFile(name, []byte(got), 0o600))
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

// script holds the state of one running testdata script.
type script struct {
	*fixture
	usedCommands map[string]bool
	// manager is the current queue manager, set by "$ manager" and "$ use".
	manager *qmgr.Manager
	units   []*qmgr.Unit // units of work started by "$ begin", oldest first
}

var (
	// sizePattern matches a size at the end of a line, after a label such as "Size (K)"
	// or after a receiver's status, as in "ONLINE 61208". Group 1 is the label or status.
	sizePattern = regexp.MustCompile(`(?m)(Size \(K\) . . :   |receivers \(in kilobytes\)[ .]*:   |ATTACHED|ONLINE|SAVED|FREED|PARTIAL|EMPTY) *\d+$`)
	firstWord   = regexp.MustCompile(`[A-Za-z]+`)
)

// run runs the script and returns it with the actual output.
func (s *script) run(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case strings.HasPrefix(line, "> "):
			out.WriteString(line + "\n" + s.runCommand(line[2:]))
		case strings.HasPrefix(line, "? "):
			out.WriteString(line + "\n" + s.runQuery(line[2:]))
		case strings.HasPrefix(line, "$ "):
			s.runAction(strings.Fields(line[2:]))
			out.WriteString(line + "\n")
		case line == "" || line[0] == '#':
			out.WriteString(line + "\n")
		}
	}
	return out.String()
}

func (s *script) runCommand(text string) string {
	s.usedCommands[strings.ToUpper(firstWord.FindString(text))] = true
	result, err := s.machine.Run(s.ctx, s.job, text)
	s.clock.advance(2 * time.Second)
	out := strings.ReplaceAll(result.String(), "\n", "\n  ")
	var waiting *os400.WaitError
	var escaped *os400.Error
	switch {
	case errors.As(err, &waiting):
		out += "?? " + waiting.Message + " " + waiting.Object.String()
	case errors.As(err, &escaped):
		out += "! " + escaped.ID + ": " + escaped.Text
	case err != nil:
		s.t.Errorf("%s: no escape message: %v", text, err)
	}
	for _, msg := range result.Messages {
		if msg.Text == "" || strings.Contains(msg.Text, "&") {
			s.t.Errorf("%s: message %s has the text %q", text, msg.ID, msg.Text)
		}
	}
	return normalizeOutput(out)
}

func (s *script) runQuery(text string) string {
	language, rest, _ := strings.Cut(text, " ")
	resp, err := s.machine.QueryAs(s.ctx, s.job.User, mq.Query{Language: mq.Language(language), QueueManager: s.manager.Name(), Text: rest})
	if err != nil {
		return normalizeOutput("! " + err.Error())
	}
	return normalizeOutput(string(resp.Body))
}

// normalizeOutput replaces sizes with #, trims each line and indents it by two spaces.
func normalizeOutput(text string) string {
	var out strings.Builder
	for line := range strings.Lines(sizePattern.ReplaceAllString(strings.TrimRight(text, " \n"), "$1 #")) {
		out.WriteString(strings.TrimRight("  "+strings.TrimSpace(line), " ") + "\n")
	}
	return out.String()
}

// runAction performs a "$" line. The first field is the verb; the comment on each case
// lists its arguments and effect.
func (s *script) runAction(fields []string) {
	s.t.Helper()
	sys := s.machine.System()
	var err error
	switch args := fields[1:]; fields[0] {
	case "manager": // NAME: create and start a queue manager with small receivers
		s.manager = s.fixture.startManager(args[0])
	case "use": // NAME: select the current queue manager
		s.manager, err = s.machine.Manager(args[0])
	case "fill": // QUEUE N: put messages until N receivers have been added
		n, _ := strconv.Atoi(args[1])
		s.fillReceivers(s.manager, args[0], n)
	case "put": // QUEUE: put a persistent message
		_, err = s.manager.Put(s.ctx, args[0], engine.Message{Persistent: true, Body: []byte("order")})
	case "begin": // APPLICATION QUEUE: begin a unit of work and put a message in it
		var unit *qmgr.Unit
		unit, err = s.manager.Begin(args[0])
		s.must(err)
		s.units = append(s.units, unit)
		_, err = unit.Put(s.ctx, args[1], engine.Message{Persistent: true, Body: []byte("order")})
	case "prepare": // prepare the newest unit of work, leaving it in doubt
		err = s.units[len(s.units)-1].Prepare(s.ctx, []byte("XID"))
	case "volatile": // QUEUE: put a non-persistent message
		_, err = s.manager.Put(s.ctx, args[0], engine.Message{Body: []byte("order")})
	case "crash": // crash the current queue manager
		err = s.manager.Crash(s.ctx)
	case "damage": // OBJECT: damage a queue, the queue manager object (*MQM) or the catalogue (*CTLG)
		err = s.manager.Damage(s.ctx, args[0])
	case "lock": // RECEIVER: lock it in another job
		err = sys.Lock(os400.ID{Library: s.manager.Library(), Name: args[0]}, "000002/QSECOFR/CDC")
	case "unlock": // RECEIVER: release the lock taken by "lock"
		err = sys.Unlock(os400.ID{Library: s.manager.Library(), Name: args[0]}, "000002/QSECOFR/CDC")
	case "lose": // RECEIVER: remove it, bypassing the checks of DLTJRNRCV
		err = sys.Remove(os400.ID{Library: s.manager.Library(), Name: args[0]})
	case "pass": // DURATION: let simulated time pass
		var d time.Duration
		d, err = time.ParseDuration(args[0])
		s.must(err)
		s.runFor(d)
	case "job": // NAME: run the following commands in a job with this name
		s.job = &os400.Job{Name: fmt.Sprintf("%06d/QMQM/%s", len(args[0]), args[0]), User: "QMQM"}
	case "user": // NAME: run the following commands as this user
		s.job = &os400.Job{Name: "000003/" + args[0] + "/NIGHTLY", User: args[0]}
	default:
		s.t.Fatalf("unknown action %q", fields)
	}
	s.must(err)
}
