package fakemq

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/testutil/fastexit"
)

// commands maps the name of each fake MQ command to a function that runs it and returns
// its exit code.
var commands = map[string]func(*call) int{
	"runmqsc": runmqsc, "dspmq": dspmq, "dspmqaut": dspmqaut, "dspmqinf": dspmqinf, "rcdmqimg": rcdmqimg, "dmpmqcfg": dmpmqcfg,
}

// call is one invocation of a command.
type call struct {
	name   string
	bin    string // directory of the commands and the state file; see Host.Bin
	args   []string
	stdin  io.Reader
	stdout io.Writer
	stderr io.Writer
}

// commandFlag precedes the path of the command where a batch file starts the program.
const commandFlag = "-fakemq"

// Main runs a fake command and exits, if the process was started under that command's
// name. Otherwise Main returns.
func Main() {
	if len(os.Args) > 2 && os.Args[1] == commandFlag {
		os.Args = os.Args[2:]
	}
	path, err := exec.LookPath(os.Args[0]) // os.Args[0] may be a bare name
	if err != nil {
		path = os.Args[0]
	}
	if code, ok := Run(filepath.Dir(path), os.Args, os.Stdin, os.Stdout, os.Stderr); ok {
		fastexit.Exit(code)
	}
}

// Run runs the command argv on the [Host] whose Bin directory is bin, and returns the
// exit code; ok is false if the command does not exist. The command runs in the calling
// process, so a [Behaviour] that hangs or kills the command also hangs or kills the
// caller.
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
		calls, err := os.OpenFile(filepath.Join(bin, "calls"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(calls, strings.Join(append([]string{name}, c.args...), " "))
		return errors.Join(err, calls.Close())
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

// dspmq prints the queue manager's status. With -o all, it lists all queue managers.
func dspmq(c *call) int {
	if slices.Equal(c.args, []string{"-o", "all"}) {
		return listManagers(c)
	}
	return c.withManager(func(_ *state, m *Manager) int {
		status := m.status()
		fmt.Fprintf(c.stdout, "QMNAME(%s)%*sSTATUS(%s)\n    INSTANCE(host1) MODE(Active)\n", m.Name, max(1, 50-len(m.Name)), "", status)
		return 0
	})
}

func listManagers(c *call) int {
	err := updateState(c.bin, func(s *state) error {
		if err := s.loadAll(); err != nil {
			return err
		}
		for _, m := range s.managers {
			fmt.Fprintf(c.stdout, "%-58sSTATUS(%s) DEFAULT(no) STANDBY(Not permitted) INSTNAME(Installation1) INSTPATH(%s) INSTVER(9.4.0.0)\n",
				"QMNAME("+m.Name+") ", m.status(), cmp.Or(m.Installation, filepath.Dir(c.bin)))
		}
		return nil
	})
	if err != nil {
		fmt.Fprintln(c.stderr, err)
		return 71 // unexpected error
	}
	return 0
}

// status returns the status that dspmq prints.
func (m Manager) status() string {
	if m.Ended {
		return cmp.Or(m.Status, "Ended normally")
	}
	return cmp.Or(m.Status, "Running")
}

// dspmqaut prints the authorities that the principal in its last argument has on the queue
// manager.
func dspmqaut(c *call) int {
	return c.withManager(func(_ *state, m *Manager) int {
		fmt.Fprintf(c.stdout, "Entity %s has the following authorizations for object %s:\n", c.args[len(c.args)-1], m.Name)
		for _, authority := range m.Authorities {
			fmt.Fprintln(c.stdout, "\t"+authority)
		}
		return 0
	})
}

// dspmqinf prints the queue manager's stanza of mqs.ini.
func dspmqinf(c *call) int {
	return c.withManager(func(s *state, m *Manager) int {
		fmt.Fprint(c.stdout, s.stanza(m))
		return 0
	})
}

// rcdmqimg moves the restart point and the media recovery point to the current extent, as
// recording media images and taking a checkpoint would.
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
		m.Media = m.Current
		m.Restart = m.Current
		if err := m.reuseExtents(); err != nil {
			fmt.Fprintln(c.stderr, err)
			return 71 // unexpected error
		}
		return 0
	})
}

// dmpmqcfg prints a small configuration, as MQSC or as setmqaut commands.
func dmpmqcfg(c *call) int {
	return c.withManager(func(_ *state, m *Manager) int {
		if m.Ended {
			fmt.Fprintln(c.stderr, "AMQ8146E: IBM MQ queue manager not available.")
			return 20
		}
		mark := "*"
		body := "ALTER QMGR FORCE\nDEFINE QLOCAL('A') REPLACE\nSET AUTHREC PROFILE('A') GROUP('mqm') OBJTYPE(QUEUE) AUTHADD(GET)"
		if slices.Contains(c.args, "setmqaut") {
			mark = "#"
			body = "setmqaut -m " + m.Name + " -n A -t queue -g mqm +get"
		}
		fmt.Fprintf(c.stdout, "%s Queue manager name: %s \n%s\n", mark, m.Name, body)
		fmt.Fprintf(c.stdout, "%s Number of Inquiry commands issued: 3 \n%[1]s Number of Inquiry commands completed: 3 \n", mark)
		return 0
	})
}
