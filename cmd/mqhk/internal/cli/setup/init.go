// Package setup implements "mqhk init", which writes a first configuration for the queue
// managers on this host or for a new simulated estate, and "mqhk target discover", which
// prints such blocks for any connection.
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/demo"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/policies"
)

// defaultEstateDir is the estate that the sim commands use by default.
const defaultEstateDir = "estate"

const simulatorHint = "To try mqhk without IBM MQ, run: mqhk init --simulator"

// localFlags are the connection flags of mqhk init.
var localFlags = []string{"bin", "data", "mqs-ini", "mq-user", "mq-password-file"}

// app holds the flags of mqhk init and mqhk target discover.
type app struct {
	*cliutil.App
	execute        demo.ExecuteFunc
	simulator, all bool
	local          *policies.Connection // from localFlags
	estate         string
	zone           string
}

// result is the output of mqhk init.
type result struct {
	Targets  []target `json:"targets"`
	Files    []string `json:"files"`
	Estate   string   `json:"estate,omitempty"`
	State    string   `json:"state,omitempty"` // set only for a simulated estate
	Timezone string   `json:"timezone"`
	Next     []step   `json:"next"`
}

// target is a queue manager or queue-sharing group that was found or created.
type target struct {
	platform.QueueManager
	Enabled    bool   `json:"enabled"`              // if false, its block is commented out or omitted
	Configured bool   `json:"configured,omitempty"` // the configuration already has this queue manager
	Label      string `json:"label,omitempty"`      // set if another target has its name
	HCL        string `json:"hcl,omitempty"`
}

// step is a command to run next.
type step struct {
	Command     string `json:"command"`
	Description string `json:"description"`
}

// NewCommand returns the command mqhk init.
func NewCommand(shared *cliutil.App, execute demo.ExecuteFunc) *cobra.Command {
	a := &app{App: shared, execute: execute}
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Write a configuration for this host's queue managers, or for simulated ones",
		Long: `Find the queue managers on this host (Linux, AIX or Windows) and write site.hcl
and policy.hcl. They go to /etc/mqhk if you own that directory and have no other
configuration, and otherwise to ./mqhk.d or the directory named by --config.
Run it as the user who will run mqhk, normally a member of group mqm. It changes no
queue manager and never overwrites a configuration. Every run is a dry run until
you set mode = "apply" in policy.hcl; see docs/guides/going-live.md.

A queue manager that is not running on this host, or that you cannot query, is
commented out in site.hcl unless you specify --all. For the queue managers of
other hosts, including IBM i and z/OS, use "mqhk target discover".

With --simulator, no IBM MQ is needed: init creates a simulated estate with
IBM i, Linux and z/OS systems and a day of history. Its runs, holds and notes are
recorded in the configuration directory, apart from those of real targets.`,
		Example: `  mqhk init
  mqhk init --bin /opt/mqm94/bin
  mqhk init --mq-user mqadmin --mq-password-file /etc/mqhk/mq-password.txt
  mqhk init --simulator`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.checkFlags(cmd.Flags().Changed); err != nil {
				return err
			}
			local, err := ConnectionBlock(shared, cmd, "")
			if err != nil {
				return err
			}
			a.local = local
			return a.run(cmd.Context())
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&a.simulator, "simulator", false, "create a simulated estate with all three platforms and configure that")
	flags.StringVar(&a.estate, "estate", defaultEstateDir, "with --simulator, the `DIR` to create for the estate")
	flags.BoolVar(&a.all, "all", false, "also enable queue managers that are stopped, on standby or cannot be queried")
	addConnectionFlags(cmd, localFlags)
	return cmd
}

func (a *app) checkFlags(isSet func(string) bool) error {
	format, err := a.ReportFormat()
	switch {
	case err != nil:
		return err
	case format != report.Text && format != report.JSON:
		return cliutil.Usagef("--format %s is not supported by init; use text or json", format)
	case !a.simulator && isSet("estate"):
		return cliutil.Usagef("--estate requires --simulator")
	case a.estate == "":
		return cliutil.Usagef("--estate is empty")
	}
	for _, name := range append([]string{"all", "state"}, localFlags...) {
		if a.simulator && isSet(name) {
			return cliutil.Usagef("--%s cannot be used with --simulator", name)
		}
	}
	return nil
}

func (a *app) run(ctx context.Context) error {
	svc := a.Service()
	// A second configuration for the same queue managers would not know the recovery windows of the first.
	if _, isOwn := acl.Owner(a.Package.Config); svc.FallsBackToPackage() && (isOwn || svc.PackageIsConfigured()) {
		if err := svc.CheckConfigUser(); err != nil {
			return err
		}
		a.ConfigPath = a.Package.Config
	}
	if err := checkUnconfigured(a.ConfigDir()); err != nil {
		return err
	}
	previous, hasPrevious := svc.FindConfig()
	hidesPackage := a.ConfigPath == "" && svc.FallsBackToPackage()
	configure := a.configureHost
	if a.simulator {
		configure = a.configureSimulator
	}
	var created createdPaths
	zone := os.Getenv("TZ")
	if zone == "" {
		zone = windowsZone()
	}
	r := result{Timezone: localZone(zone, "/etc")}
	if err := configure(ctx, &r, &created); err != nil {
		err = errors.Join(err, created.remove())
		if cliutil.ExitCode(err) == 0 {
			err = cliutil.Failed(err)
		}
		return err
	}
	if hidesPackage {
		owner, _ := acl.Owner(previous)
		a.Log.Warn("the service does not read the new configuration; to write the service's, run mqhk init as the owner of its directory",
			"directory", previous, "owner", owner)
	} else if hasPrevious && previous != a.ConfigDir() {
		a.Log.Warn("in this directory, mqhk now uses the new configuration instead of your existing one", "existing", previous)
	}
	r.Next = a.nextSteps()
	return a.PrintText(r, r.writeText)
}

// configureHost writes the configuration for the queue managers on this host.
func (a *app) configureHost(ctx context.Context, r *result, created *createdPaths) (err error) {
	r.Targets, err = a.discover(ctx, a.local, &policies.Configuration{})
	const locationHint = "If IBM MQ is installed elsewhere, name its directories with --bin and --data."
	switch {
	case errors.Is(err, platform.ErrNotInstalled):
		return cliutil.Failed(fmt.Errorf("%w\n%s\nFor IBM i, z/OS or another host, see: mqhk target discover --help\n%s", err, simulatorHint, locationHint))
	case errors.Is(err, fs.ErrPermission):
		return cliutil.Failed(fmt.Errorf("%w; run mqhk as a member of group mqm", err))
	case err != nil:
		return cliutil.Failed(fmt.Errorf("%w\n%s", err, locationHint))
	case len(r.Targets) == 0:
		return fmt.Errorf("this host has no queue managers; create one with crtmqm\n%s", simulatorHint)
	}
	if !slices.ContainsFunc(r.Targets, func(t target) bool { return t.Enabled }) {
		var problems strings.Builder
		for _, t := range r.Targets {
			fmt.Fprintf(&problems, "  %s\n", strings.Join(t.columns(), "  "))
		}
		return fmt.Errorf("no queue manager on this host can be used now:\n%sCorrect this and run mqhk init again, or use --all to configure them anyway", &problems)
	}
	return a.writeConfig(r, created, "host.hcl.tmpl", siteData{Targets: r.Targets})
}

// configureSimulator creates an estate and writes the configuration for it.
func (a *app) configureSimulator(ctx context.Context, r *result, created *createdPaths) error {
	if _, err := os.Lstat(a.estate); err == nil {
		return cliutil.Usagef("%s already exists; remove it, or name a new directory with --estate", a.estate)
	}
	r.Estate = a.estate
	r.State = filepath.Join(a.ConfigDir(), service.SimulatorStateDirName)
	for _, dir := range []string{r.Estate, r.State} { // the estate first, because it may contain the configuration
		if err := created.mkdirTree(dir); err != nil {
			return err
		}
	}
	targets, err := demo.CreateEstate(ctx, a.App, a.execute, a.estate, a.ConfigDir())
	if err != nil {
		return fmt.Errorf("creating the simulated estate: %w", err)
	}
	for _, t := range targets {
		manager := platform.QueueManager{Name: t.Name, Platform: t.Platform, Members: t.Members, BackupQueueManager: t.Backup}
		if t.Platform == mq.Multiplatforms {
			manager.LogType = "linear"
			manager.LogManagement = "manual"
		}
		r.Targets = append(r.Targets, target{QueueManager: manager, Enabled: true})
	}
	if err := os.Mkdir(filepath.Join(a.estate, simulatorStoreDir), 0o700); err != nil {
		return err
	}
	estate, err := pathFrom(a.ConfigDir(), a.estate)
	if err != nil {
		return err
	}
	return a.writeConfig(r, created, "simulator.hcl.tmpl", siteData{Targets: r.Targets, Estate: estate, State: service.SimulatorStateDirName})
}

// nextSteps returns the commands to run next, with the flags that select the new
// configuration.
func (a *app) nextSteps() []step {
	flag := func(name, value, defaultValue string) string {
		if value == "" || filepath.Clean(value) == defaultValue {
			return ""
		}
		word, _ := shell.Word(value)
		return " " + name + " " + word
	}
	defaultConfig := cmp.Or(os.Getenv(cliutil.EnvConfig), service.DefaultConfigDir)
	configFlag := flag("--config", a.ConfigPath, defaultConfig)
	stateFlag := flag("--state", a.StateDir, "")
	if svc := a.Service(); svc.UsesPackage() {
		if svc.DefaultStateDir == "" && service.IsSameDir(a.StateDir, a.Package.State) {
			stateFlag = ""
		}
		svc.ConfigPath = ""
		if svc.UsesPackage() {
			configFlag = ""
		}
	}
	flags := configFlag + stateFlag
	second := step{"mqhk target check" + flags, "check that this user has the access that mqhk needs"}
	if a.simulator {
		second = step{"mqhk sim advance 24h --agent" + flag("--estate", a.estate, defaultEstateDir) + flags, "run the policy for a simulated day"}
	}
	return []step{
		{"mqhk plan" + flags, "show what is eligible for deletion, and why"},
		second,
		{"mqhk agent" + flags, "run the policy on its schedule, as dry runs"},
	}
}

func (r result) writeText(out *cliutil.Text) {
	if r.Estate != "" {
		out.Printf("Created a simulated estate with a day of history in %s:\n", r.Estate)
	} else {
		out.Printf("Found %s on this host:\n", humanize.Count(len(r.Targets), "queue manager"))
	}
	var targets, steps [][]string
	for _, t := range r.Targets {
		targets = append(targets, t.columns())
	}
	writeColumns(out, targets)
	site := r.Files[0]
	policy := r.Files[1]
	out.Printf("\nWrote:\n")
	writeColumns(out, [][]string{
		{site, "the targets"},
		{policy, fmt.Sprintf("policy \"nightly\": a dry run at 04:00 (%s)", r.Timezone)},
	})
	for _, s := range r.Next {
		steps = append(steps, []string{s.Command, s.Description})
	}
	out.Printf("\nNext:\n")
	writeColumns(out, steps)
	out.Printf("\nNothing is deleted until you set mode = \"apply\" in %s.\n", policy)
	out.Printf("Follow docs/guides/going-live.md first, so that the log of your backups is kept.\n")
}

// columns returns the target's name, status and description.
func (t target) columns() []string {
	description := t.Description()
	switch {
	case !t.Enabled:
		description = "skipped: " + t.Problem
	case t.Problem != "":
		description += "; " + t.Problem
	}
	return []string{t.Name, cmp.Or(t.Status, string(t.Platform)), description}
}

// Description says what kind of log the target has, and so what mqhk does for it.
func (t target) Description() string {
	switch {
	case len(t.Members) > 0 && t.BackupQueueManager == "":
		return "queue-sharing group of " + strings.Join(t.Members, ", ")
	case len(t.Members) > 0:
		return "queue-sharing group of " + strings.Join(t.Members, ", ") + "; structure backups on " + t.BackupQueueManager
	case t.Platform == mq.IBMi:
		return "journal receivers"
	case t.Platform == mq.ZOS:
		return "archive logs"
	case t.LogType == "":
		return "log type unknown"
	case t.LogManagement == "archive":
		return "linear log, LogManagement=Archive: add a store for its extents"
	case t.LogManagement == "automatic":
		return "linear log, LogManagement=Automatic: media images only"
	case t.LogType == "linear":
		return "linear log"
	}
	return t.LogType + " log: monitored only"
}

// writeColumns writes the rows as indented lines with aligned columns.
func writeColumns(out *cliutil.Text, rows [][]string) {
	table := cliutil.Table{Indent: "  "}
	for _, row := range rows {
		cells := make([]any, len(row))
		for i, cell := range row {
			cells[i] = cell
		}
		table.Row(cells...)
	}
	out.Table(&table)
}
