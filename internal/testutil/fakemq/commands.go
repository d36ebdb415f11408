package fakemq

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
)

var commands = map[string]func(*call) int{"runmqsc": runmqsc, "dspmq": dspmq, "dspmqinf": dspmqinf, "rcdmqimg": rcdmqimg}

// call is one invocation of a command.
type call struct {
	name   string
	bin    string
	args   []string
	stdin  io.Reader
	stdout io.Writer
	stderr io.Writer
}

// Main runs a fake command and exits if the process was started under the name of one.
// Otherwise it returns.
func Main() {
	path, err := exec.LookPath(os.Args[0]) // os.Args[0] may be a bare name
	if err != nil {
		path = os.Args[0]
	}
	if code, ok := Run(filepath.Dir(path), os.Args, os.Stdin, os.Stdout, os.Stderr); ok {
		fastexit.Exit(code)
	}
}

// Run runs a command of the host with the directory bin and returns its exit
// code; ok is false if the command does not exist. A [Behaviour] that hangs or
// kills the command does so to the calling process.
func Run(bin string, argv []string, stdin io.Reader, stdout, stderr io.Writer) (code int, ok bool) {
	name := filepath.Base(argv[0])
	command, ok := commands[name]
	if !ok {
		return 0, false
	}
	c := &call{name, bin, argv[1:], stdin, stdout, stderr}
	var behaviour Behaviour
	err := updateState(c.bin, func(s *state) error {
		behaviour = s.Behaviours[name]
		s.Calls = append(s.Calls, strings.Join(append([]string{name}, c.args...), " "))
		return nil
	})
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 99, true // the fake itself failed
	}
	return c.run(behaviour, command), true
}

// managerName returns the argument of -m, or else the last argument.
func (c *call) managerName() string {
	for i, arg := range c.args {
		if arg == "-m" && i+1 < len(c.args) {
			return c.args[i+1]
		}
	}
	if len(c.args) > 0 && !strings.HasPrefix(c.args[len(c.args)-1], "-") {
		return c.args[len(c.args)-1]
	}
	return ""
}

// withManager calls do with the command's queue manager and returns its exit code. It
// reports errors as an MQ command would.
func (c *call) withManager(do func(*state, *Manager) int) int {
	code := 0
	err := updateState(c.bin, func(s *state) error {
		m, err := s.manager(c.managerName())
		if err != nil {
			fmt.Fprintln(c.stderr, "AMQ7048E: The queue manager name is either not valid or not known.")
			code = 36  // invalid arguments
			return nil //nolint:nilerr // reported through stderr and the exit code
		}
		code = do(s, m)
		return nil
	})
	if err != nil {
		fmt.Fprintln(c.stderr, err)
		return 71 // unexpected error
	}
	return code
}

func dspmq(c *call) int {
	return c.withManager(func(_ *state, m *Manager) int {
		status := m.Status
		switch {
		case status == "" && m.Ended:
			status = "Ended normally"
		case status == "":
			status = "Running"
		}
		fmt.Fprintf(c.stdout, "QMNAME(%s)%*sSTATUS(%s)\n    INSTANCE(host1) MODE(Active)\n", m.Name, max(1, 50-len(m.Name)), "", status)
		return 0
	})
}

func dspmqinf(c *call) int {
	return c.withManager(func(s *state, m *Manager) int {
		fmt.Fprint(c.stdout, s.stanza(m))
		return 0
	})
}

// rcdmqimg moves both recovery points to the current extent, as media images and a
// checkpoint would.
func rcdmqimg(c *call) int {
	return c.withManager(func(_ *state, m *Manager) int {
		switch {
		case m.Ended:
			fmt.Fprintln(c.stderr, "AMQ8146E: IBM MQ queue manager not available.")
			return 40 // queue manager not available
		case m.LogType == "CIRCULAR":
			fmt.Fprintln(c.stderr, "AMQ7044E: Media recovery not allowed.")
			return 68 // media recovery not supported
		case m.ImageCode != 0:
			fmt.Fprintln(c.stderr, "the images were not recorded")
			return m.ImageCode
		}
		fmt.Fprintln(c.stdout, "Media image for object A, type qlocal recorded.")
		m.Media, m.Restart = m.Current, m.Current
		if err := m.reuseExtents(); err != nil {
			fmt.Fprintln(c.stderr, err)
			return 71 // unexpected error
		}
		return 0
	})
}

func extentOrBlank(number int, isShown bool) string {
	if !isShown {
		return " "
	}
	return mq.ExtentName(number)
}

// run runs command with the given behaviour.
func (c *call) run(behaviour Behaviour, command func(*call) int) int {
	captured := new(bytes.Buffer)
	out := c.stdout
	switch behaviour {
	case "":
		return command(c)
	case Garbage:
		_, _ = out.Write([]byte("\x00\xff\xfe QMNAME(\x1b[31m AMQ S0000000.LOG ((("))
		return 0
	case Failing:
		fmt.Fprintln(out, "AMQ8146E: IBM MQ queue manager not available.")
		return exitNotRun
	case Refusing:
		fmt.Fprintf(out, "Starting MQSC for queue manager %s.\n     1 : X\nAMQ8135E: Not authorized.\nOne MQSC command read.\n", c.managerName())
		return exitCommandFailed
	case Hanging, IgnoringSignals, Trickling, Flooding:
		hang(out, behaviour)
	}
	c.stdout = captured
	code := command(c)
	text := captured.String()
	switch behaviour {
	case German:
		text = germanReplacer.Replace(text)
	case WrongManager:
		text = strings.ReplaceAll(text, c.managerName(), "OTHER")
	case Truncated, Killed:
		text = text[:len(text)/2]
	}
	_, _ = io.WriteString(out, text)
	switch behaviour {
	case Forking:
		child := exec.CommandContext(context.Background(), "sleep", "30")
		child.Stdout = os.Stdout
		if err := child.Start(); err != nil {
			return 98 // the fake itself failed
		}
	case Killed:
		_ = currentProcess().Kill()
		time.Sleep(time.Minute)
	}
	return code
}

// hang never returns.
func hang(out io.Writer, behaviour Behaviour) {
	if behaviour == IgnoringSignals {
		signal.Ignore()
	}
	block := bytes.Repeat([]byte("QMNAME(QM1)\n"), 1<<16)
	for {
		switch behaviour {
		case Trickling:
			_, _ = out.Write([]byte("A"))
			time.Sleep(10 * time.Millisecond)
		case Flooding:
			_, _ = out.Write(block)
		default:
			time.Sleep(time.Hour)
		}
	}
}

func currentProcess() *os.Process {
	p, err := os.FindProcess(os.Getpid())
	if err != nil {
		panic(err)
	}
	return p
}

// germanReplacer translates runmqsc's prose. Attributes and message IDs are the same in
// every language.
var germanReplacer = strings.NewReplacer(
	"Starting MQSC for queue manager ", "MQSC für Warteschlangenmanager starten: ",
	"Display Queue Manager Status Details.", "Details zum Warteschlangenmanagerstatus anzeigen.",
	"One MQSC command read.", "Ein MQSC-Befehl gelesen.",
	"No commands have a syntax error.", "Keine Befehle mit Syntaxfehlern.",
	"All valid MQSC commands were processed.", "Alle gültigen MQSC-Befehle wurden verarbeitet.",
)
