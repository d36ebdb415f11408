package ibmi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file implements the CL commands of the operating system itself (as opposed to
// those of MQ) for libraries, files and restarts. CL is the control language of IBM i.
// Words that start with an asterisk, such as *ALL, are predefined parameter values.
// Package msgtable has the texts for message IDs such as CPC2102.

// systemCommands returns the commands that create libraries, show files and restart the
// system.
func systemCommands() []command {
	return []command{
		{name: "CRTLIB", maxPositional: 1, run: createLibrary, params: append([]parameter{
			{keyword: "LIB", kind: kindName, required: true}, choiceParam("AUT", "*LIBCRTAUT", "*USE", "*CHANGE", "*ALL", "*EXCLUDE"),
		}, ignoredParams("TYPE", "TEXT", "ASP", "CRTAUT")...)},
		{
			name: "DSPF", maxPositional: 1, run: showFile,
			params: []parameter{{keyword: "STMF", kind: kindText, maxLength: 5000, required: true}},
		},
		// Only RESTART(*YES) is supported, since a powered-off system takes no commands.
		// The parameter is required here because its default on a real system is *NO.
		{name: "PWRDWNSYS", maxPositional: 1, run: restartSystem, params: append([]parameter{
			choiceParam("OPTION", "*CNTRLD", "*IMMED"), {keyword: "RESTART", kind: kindSpecial, specials: []string{"*YES"}, required: true},
		}, ignoredParams("DELAY", "CONFIRM", "IPLSRC", "ENDSBSOPT", "TIMOUTOPT")...)},
	}
}

// createLibrary implements CRTLIB. AUT is the public authority: the permissions of users
// who have none of their own.
func createLibrary(_ context.Context, c *call) error {
	name := c.args.text("LIB")
	if err := c.sys.CreateLibrary(name); err != nil {
		return err
	}
	if value := c.args.text("AUT"); value != "*LIBCRTAUT" { // the default, *LIBCRTAUT, stands for *CHANGE and needs no grant
		public, err := os400.ParseAuthority(value)
		if err == nil {
			err = c.sys.Grant(libraryObject(name), publicUser, public)
		}
		if err != nil {
			return err
		}
	}
	c.complete("CPC2102", name)
	return c.setOwner("LIB", os400.ID{Library: systemLib, Name: name})
}

// showFile implements DSPF. It prints a stream file (an ordinary file) or a user space
// (an object that holds raw bytes); both are named by a path.
func showFile(_ context.Context, c *call) error {
	path := c.args.text("STMF")
	content, err := c.machine.readFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return newCommandError("CPFA0A9", os400.ID{Name: path}, path) // not found
	}
	if err != nil {
		return err
	}
	c.result.Output += center("Browse : "+path) + "\n" + strings.TrimRight(string(content), "\n") + "\n"
	return nil
}

// readFile returns the content of a stream file, or the text of a user space named by its
// path. The error is fs.ErrNotExist if it does not exist.
func (m *Machine) readFile(path string) ([]byte, error) {
	id, isSpace := parseUserSpacePath(path)
	if !isSpace {
		return m.sys.ReadFile(path)
	}
	content, err := m.sys.ReadUserSpace(id)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, fs.ErrNotExist, err)
	}
	return []byte(fromEBCDIC(content)), nil
}

// parseUserSpacePath parses /QSYS.LIB/LIBRARY.LIB/NAME.USRSPC, ignoring case.
func parseUserSpacePath(path string) (os400.ID, bool) {
	parts := strings.Split(strings.ToUpper(strings.TrimPrefix(path, "/")), "/")
	if len(parts) != 3 || parts[0] != "QSYS.LIB" {
		return os400.ID{}, false
	}
	library, inLibrary := strings.CutSuffix(parts[1], ".LIB")
	name, isSpace := strings.CutSuffix(parts[2], ".USRSPC")
	return os400.ID{Library: library, Name: name}, inLibrary && isSpace && library != "" && name != ""
}

// restartSystem implements PWRDWNSYS RESTART(*YES), which reboots the system (an IPL).
// Running queue managers end normally with OPTION(*CNTRLD) and crash with OPTION(*IMMED).
// They are not restarted.
func restartSystem(ctx context.Context, c *call) error {
	for _, manager := range c.machine.Managers() {
		if !isRunning(manager) {
			continue
		}
		endManager := c.crash
		if c.args.has("OPTION", "*CNTRLD") {
			endManager = func(ctx context.Context, m *qmgr.Manager) error { return m.End(ctx, qmgr.EndOptions{Immediate: true}) }
		}
		if err := endManager(ctx, manager); err != nil {
			return toCommandError(err, manager.Name(), manager.Name())
		}
	}
	if err := c.sys.IPL(ctx); err != nil {
		return err
	}
	c.send(Info, "SIM0008", c.sys.Settings().Name) // system restarted
	return nil
}

// crash crashes a queue manager and reports how many non-persistent messages were lost,
// which cannot be determined afterwards.
func (c *call) crash(ctx context.Context, manager *qmgr.Manager) error {
	lost := manager.CountNonPersistent()
	if err := manager.Crash(ctx); err != nil {
		return err
	}
	if lost > 0 {
		c.send(Info, "SIM0017", manager.Name(), humanize.Count(lost, "message"))
	}
	return nil
}
