// Package setup implements "mqhk init", which writes the configuration for the queue managers
// of some hosts or for a new simulated estate, and "mqhk target discover", which only prints
// the blocks of those queue managers.
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/demo"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/acl"
)

// defaultEstateDir is the estate that the sim commands use by default.
const defaultEstateDir = "estate"

const simulatorHint = "To try mqhk without IBM MQ, run: mqhk init --simulator"

// app holds the flags of mqhk init and mqhk target discover.
type app struct {
	*cliutil.App
	execute        demo.ExecuteFunc
	simulator, all bool
	hosts          []host // from the addresses and the connection flags
	estate         string
	zone           string
}

// NewCommand returns the command mqhk init.
func NewCommand(shared *cliutil.App, execute demo.ExecuteFunc) *cobra.Command {
	a := &app{App: shared, execute: execute}
	cmd := &cobra.Command{
		Use:   "init [ssh://USER@HOST[:PORT] | https://HOST:PORT]...",
		Short: "Write the configuration for the queue managers of some hosts, or for simulated ones",
		Long: `Find the queue managers on this machine, on Linux, AIX or IBM i hosts (ssh://), or
behind mqweb servers on z/OS (https://). Write one file for each, and policy.hcl if
there is no policy yet. The files go to your existing configuration directory, to
/etc/mqhk if you own it, or else to ./mqhk.d. Run it as the user who will run mqhk.
It changes no queue manager. Every run is a dry run until you set mode = "apply".

Run it again to add new queue managers. It never changes an existing file, and skips
retired targets. It takes no target live: if a policy in mode apply would cover a new
target, init writes that target commented out, and prints the block that keeps it in
mode plan. A queue manager with the name of another target is commented out too.

A queue manager that is not running, or that you cannot query, is skipped unless you
specify --all. If a host fails, init goes on with the others, names that host at the
end, and exits with 1. Each connection flag applies to all addresses that can use it.

With --simulator, no IBM MQ is needed: init creates a simulated estate with
IBM i, Linux and z/OS systems and a day of history. Its runs, holds and notes are
recorded in the configuration directory, apart from those of real targets.`,
		Example: `  mqhk init
  mqhk init --mq-user mqadmin --mq-password-file /etc/mqhk/mq-password.txt
  mqhk init ssh://mqhk@mq1.example.com ssh://mqhk@mq2.example.com --sudo-user mqm
  mqhk init ssh://mqhk@ibmi1.example.com --zone Europe/Berlin
  mqhk init https://zos1.example.com:9443 --user MQHK --password-file mqweb.txt --zone Europe/Berlin
  mqhk init --simulator`,
		RunE: func(cmd *cobra.Command, addresses []string) error {
			if err := a.checkFlags(cmd.Flags().Changed, addresses); err != nil {
				return err
			}
			hosts, err := a.parseHosts(cmd, addresses)
			if err != nil {
				return err
			}
			a.hosts = hosts
			return a.run(cmd.Context())
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&a.simulator, "simulator", false, "create a simulated estate with all three platforms and configure that")
	flags.StringVar(&a.estate, "estate", defaultEstateDir, "with --simulator, the `DIR` to create for the estate")
	flags.BoolVar(&a.all, "all", false, "also add queue managers that are stopped, on standby or cannot be queried")
	a.addDiscoveryFlags(cmd)
	return cmd
}

func (a *app) checkFlags(isSet func(string) bool, addresses []string) error {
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
	case !a.simulator:
		return nil
	case len(addresses) > 0:
		return cliutil.Usagef("an address cannot be used with --simulator")
	}
	names := []string{"all", "state", "zone"}
	for _, flag := range connectionFlags {
		names = append(names, flag.name)
	}
	for _, name := range names {
		if isSet(name) {
			return cliutil.Usagef("--%s cannot be used with --simulator", name)
		}
	}
	return nil
}

func (a *app) run(ctx context.Context) error {
	svc := a.Service()
	if err := a.chooseConfigDir(svc); err != nil {
		return err
	}
	previous, hasPrevious := svc.FindConfig()
	hidesPackage := a.ConfigPath == "" && svc.FallsBackToPackage()
	configure := a.configureHosts
	if a.simulator {
		configure = a.configureSimulator
	}
	var created createdPaths
	zone := os.Getenv("TZ")
	if zone == "" {
		zone = windowsZone()
	}
	r := result{Targets: []target{}, Files: []string{}, Timezone: localZone(zone, "/etc")}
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
	r.Next = a.nextSteps(r)
	if err := a.PrintText(r, r.writeText); err != nil {
		return err
	}
	return a.failureOf(r.Failed)
}

// chooseConfigDir selects the configuration that other commands would use, if there is one. A second
// configuration for the same queue managers would not know the recovery windows of the first.
func (a *app) chooseConfigDir(svc *service.Service) error {
	existing, isFound := svc.FindConfig()
	_, isOwn := acl.Owner(a.Package.Config)
	switch {
	case svc.FallsBackToPackage() && (isOwn || svc.PackageIsConfigured()):
		if err := svc.CheckConfigUser(); err != nil {
			return err
		}
		a.ConfigPath = a.Package.Config
	case isFound && !a.simulator && !svc.FallsBackToPackage() && existing != a.ConfigDir():
		a.ConfigPath = existing
	}
	return checkConfigDir(a.ConfigDir(), a.simulator)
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
	site, err := render("simulator.hcl.tmpl", simulatorData{Targets: r.Targets, Estate: estate, State: service.SimulatorStateDirName})
	if err != nil {
		return err
	}
	if err := r.addFile(created, filepath.Join(a.ConfigDir(), "site.hcl"), site); err != nil {
		return err
	}
	return a.writePolicy(r, created, estate)
}

// writePolicy writes the first policy for r.Targets. estate is empty unless they are simulated.
func (a *app) writePolicy(r *result, created *createdPaths, estate string) error {
	r.Timezone = cmp.Or(commonZone(r.Targets), r.Timezone)
	text, err := render("policy.hcl.tmpl", newPolicyData(r.Targets, estate, r.Timezone))
	if err != nil {
		return err
	}
	r.Policy = unusedFile(a.ConfigDir(), policyFileStem)
	return r.addFile(created, r.Policy, text)
}
