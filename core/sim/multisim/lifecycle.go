package multisim

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/variant"
)

func crtmqm(c *call) error {
	// The meanings of -lla and -lln, which MQ 9.0.2 added, are unconfirmed.
	logType, err := c.oneOf("lc", "ll", "lla", "lln")
	if err != nil {
		return err
	}
	if c.variants.Has(variant.LogFlagsSwapped) {
		logType = strings.NewReplacer("lla", "lln", "lln", "lla").Replace(logType)
	}
	spec := Spec{Name: c.operand, attributes: map[string]string{}, Log: map[string]LogSettings{
		"lc":  {Type: mqini.Circular},
		"ll":  {Type: mqini.Linear},
		"lla": {Type: mqini.Linear, Management: mqini.Automatic},
		"lln": {Type: mqini.Linear, Management: mqini.Archive},
	}[logType]}
	if spec.Log.Management != "" && !c.release.since(902) {
		return usagef("unknown flag -%s", logType)
	}
	for flag, field := range map[string]*int{"lf": &spec.Log.FilePages, "lp": &spec.Log.Primary, "ls": &spec.Log.Secondary} {
		n, _ := strconv.Atoi(c.flags[flag])
		if c.has(flag) && n <= 0 {
			return usagef("invalid -%s %s: must be a positive number", flag, c.flags[flag])
		}
		*field = n
	}
	for flag, field := range map[string]*string{"md": &spec.dataParent, "ld": &spec.logParent} {
		if c.has(flag) {
			dir, err := c.Resolve(c.flags[flag])
			if err != nil {
				return &failure{exitBadLogLocation, err.Error()}
			}
			*field = dir
		}
	}
	for flag, attribute := range map[string]string{"c": "DESCR", "u": "DEADQ"} {
		if c.has(flag) {
			spec.attributes[attribute] = c.flags[flag]
		}
	}
	m, err := c.Create(spec)
	switch {
	case errors.Is(err, ErrInvalidName):
		return c.fail(exitNameError, msg("AMQ7048"))
	case errors.Is(err, fs.ErrExist):
		return c.fail(exitExists, msg("AMQ8110"))
	case errors.Is(err, ErrSettings):
		return &failure{exitBadLogSize, err.Error()}
	case err != nil:
		return err
	}
	c.print(msg("AMQ8001", m.name))
	c.printf("Directory '%s' created.", c.abs(m.dataDir))
	c.printf("The queue manager is associated with installation '%s'.", installation)
	c.printf("Creating or replacing default objects for queue manager '%s'.", m.name)
	c.printf("Default objects statistics : %d created. 0 replaced. 0 failed.", m.defaultObjects)
	c.printf("Completing setup.\nSetup completed.")
	if !c.has("q") {
		return nil
	}
	const heading = "DefaultQueueManager"
	return c.editMQSIni(func(other, _ string) bool { return other == heading }, heading+":\n   Name="+m.name+"\n")
}

func strmqm(c *call) error {
	m, err := c.named()
	switch {
	case err != nil:
		return err
	case m.state.State == quiescing:
		return &failure{exitStopping, fmt.Sprintf("%s queue manager '%s' is ending.", c.release.product(), m.name)}
	}
	c.printf("%s queue manager '%s' starting.", c.release.product(), m.name)
	c.printf("The queue manager is associated with installation '%s'.", installation)
	messages, err := m.start()
	c.print(messages...)
	if err != nil || !c.variants.Has(variant.RecoveryAtStart) {
		return err
	}
	for _, ref := range m.damaged() {
		if failed, ok := errors.AsType[*engine.RecoveryError](m.engine.Recover(ref)); ok {
			return errors.Join(c.fail(exitLogNotAvailable, m.logMissingExtent(failed)), m.end(endedImmediately))
		}
	}
	return nil
}

// endmqm ends a queue manager. With -c or -w it quiesces: it keeps running until its open
// units of work are complete. -w then fails, because no simulated time passes while a
// command runs.
func endmqm(c *call) error {
	mode, err := c.oneOf("c", "w", "i", "p")
	if err != nil {
		return err
	}
	m, err := c.named()
	if err != nil {
		return err
	}
	if !m.Running() {
		return c.fail(exitNotAvailable, msg("AMQ8146"))
	}
	if mode == "p" && c.variants.Has(variant.PreemptiveEndIsClean) {
		mode = "i"
	}
	switch mode {
	case "", "c":
		c.printf("Quiesce request accepted. The queue manager will stop when all outstanding work is complete.")
		return m.quiesce()
	case "w":
		c.printf("Waiting for queue manager '%s' to end.", m.name)
		err = m.quiesce()
		if err == nil && m.Running() {
			return &failure{exitStopping, fmt.Sprintf("%s queue manager '%s' is still ending: units of work are open.", c.release.product(), m.name)}
		}
	default:
		c.printf("%s queue manager '%s' ending.", c.release.product(), m.name)
		err = m.end(map[string]string{"i": endedImmediately, "p": endedPreemptively}[mode])
	}
	if err == nil {
		c.print(msg("AMQ8004", m.name))
	}
	return err
}

// dltmqm deletes a stopped queue manager, even if its files cannot be read.
func dltmqm(c *call) error {
	m := c.lookup(c.operand)
	switch {
	case m == nil:
		return c.fail(exitNoManager, msg("AMQ8118"))
	case m.Running():
		return c.fail(exitRunning, msg("AMQ7005"))
	}
	isOwn := func(heading, name string) bool { return strings.HasSuffix(heading, "QueueManager") && name == m.name }
	if err := c.editMQSIni(isOwn, ""); err != nil {
		return err
	}
	c.managers = slices.DeleteFunc(c.managers, func(other *Manager) bool { return other == m })
	if m.logDir == "" {
		c.printError(fmt.Sprintf("The log location of queue manager '%s' is unknown; check %s/log.", m.name, c.DataRoot()))
	}
	if err := m.removeFiles(); err != nil {
		return err
	}
	c.print(msg("AMQ8002", m.name))
	return nil
}

func dspmq(c *call) error {
	selected, err := c.choice("o", "status", "all", "default", "installation", "standby")
	if err != nil {
		return err
	}
	if c.has("m") && c.lookup(c.flags["m"]) == nil {
		return c.fail(exitNameError, msg("AMQ7048"))
	}
	for _, m := range c.managers {
		if c.has("m") && m.name != c.flags["m"] || c.has("a") && !m.Running() {
			continue
		}
		status := m.state.State
		isDefault := "no"
		standby := "Not applicable"
		if m.unreadable != nil {
			status = "Status not available"
		}
		if m.name == c.defaultManager() {
			isDefault = "yes"
		}
		if m.Running() {
			standby = "Not permitted"
		}
		var fields []string
		for _, field := range [][2]string{
			{"status", "STATUS(" + status + ")"}, {"default", "DEFAULT(" + isDefault + ")"}, {"standby", "STANDBY(" + standby + ")"},
			{"installation", fmt.Sprintf("INSTNAME(%s) INSTPATH(%s) INSTVER(%s)", installation, c.abs(installationDir), c.release)},
		} {
			if selected == "all" || selected == field[0] || c.has("s") && field[0] == "status" {
				fields = append(fields, field[1])
			}
		}
		c.printf("%-58s%s", "QMNAME("+m.name+") ", strings.Join(fields, " "))
		if c.has("x") && m.Running() {
			c.printf("    INSTANCE(%s) MODE(Active)", c.state.Name)
		}
	}
	return nil
}

// dspmqinf shows an entry of mqs.ini, as a stanza or as an addmqinf command.
func dspmqinf(c *call) error {
	format, err := c.choice("o", "stanza", "command")
	if _, typeErr := c.choice("s", "queuemanager"); err != nil || typeErr != nil {
		return errors.Join(err, typeErr)
	}
	m, err := c.find(c.operand, c.fail(exitNameError, msg("AMQ7048")))
	if err != nil {
		return err
	}
	text := m.stanza()
	if format == "command" {
		text, _, _ = strings.Cut(text, "\n   InstallationName=")
		text = "addmqinf -s " + strings.NewReplacer(":\n   ", " -v ", "\n   ", " -v ").Replace(text) + "\n"
	}
	c.stdout.WriteString(text)
	return nil
}

// dspmqver describes the installation. Each bit of -f selects a field. The fields and their
// order are unconfirmed.
func dspmqver(c *call) error {
	r := c.release
	fields := [][2]string{
		{"Name", r.product()}, {"Version", r.String()}, {"Level", fmt.Sprintf("p%d-000-SIM", r.commandLevel())},
		{"BuildType", "SIM - (Simulation)"}, {"Platform", r.product() + " for Linux (x86-64 platform)"}, {"Mode", "64-bit"},
		{"O/S", "Linux (simulated)"}, {"InstName", installation}, {"InstDesc", ""}, {"Primary", "Yes"},
		{"InstPath", c.abs(installationDir)}, {"DataPath", c.DataRoot()}, {"MaxCmdLevel", strconv.Itoa(r.commandLevel())},
	}
	mask, _ := strconv.Atoi(c.flags["f"])
	if c.has("f") && (mask < 1 || mask >= 1<<len(fields)) {
		return usagef("invalid -f %s: must be a sum of field numbers", c.flags["f"])
	}
	for i, field := range fields {
		switch {
		case c.has("f") && mask&(1<<i) == 0:
		case c.has("b"):
			c.printf("%s", field[1])
		default:
			c.printf("%-13s%s", field[0]+":", field[1])
		}
	}
	return nil
}
