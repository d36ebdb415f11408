package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// NewDiscoverCommand returns the command mqhk target discover.
func NewDiscoverCommand(shared *cliutil.App) *cobra.Command {
	a := &app{App: shared}
	cmd := &cobra.Command{
		Use:   "discover [ssh://USER@HOST[:PORT] | https://HOST:PORT]",
		Short: "Print configuration blocks for the queue managers behind a connection",
		Long: `Find the queue managers on this machine, on a Linux, AIX or IBM i host (ssh://), or
behind an mqweb server on z/OS (https://), and print a block for each. Only display
commands are run. "mqhk init" writes the same blocks to the configuration directory,
and makes sure that no policy takes them live.

Queue managers that are already configured get only a comment. The blocks of those
that cannot be queried, or that have the name of another target, are commented out.

Each flag sets the corresponding argument of the block. Passwords
are printed only as references to their files.`,
		Example: `  mqhk target discover ssh://mqhk@mq1.example.com --sudo-user mqm
  mqhk target discover https://zos1.example.com:9443 --user MQHK --password-file mqweb.txt --zone Europe/Berlin`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			hosts, err := a.parseHosts(cmd, args)
			if err != nil {
				return err
			}
			a.hosts = hosts
			return a.printDiscovered(cmd.Context())
		},
	}
	a.addDiscoveryFlags(cmd)
	return cmd
}

// discovery is what was found on one host.
type discovery struct {
	host
	managers []platform.QueueManager
	err      error
}

// parallelHosts stays below the 10 logins that OpenSSH accepts at once, as on a jump host.
const parallelHosts = 8

// discoverAll returns one discovery for each host, in the order of the command line.
func (a *app) discoverAll(ctx context.Context, config *policies.Configuration) []discovery {
	all := make([]discovery, len(a.hosts))
	var group errgroup.Group
	group.SetLimit(parallelHosts)
	for i, h := range a.hosts {
		if config.Ledger.IsShared() && h.block.Kind == "local" {
			h.localName, _ = os.Hostname() // if it is unknown, validation asks for it
		}
		group.Go(func() error {
			managers, err := service.Discover(ctx, h.block, a.Log)
			for j := range managers {
				// One flag cannot be meant to overrule the zones of several hosts.
				if a.zone != "" && (len(a.hosts) == 1 || managers[j].Zone == "") {
					managers[j].Zone = a.zone
				}
			}
			all[i] = discovery{h, managers, err}
			return nil
		})
	}
	_ = group.Wait() // each discovery has its own error
	return all
}

func (a *app) printDiscovered(ctx context.Context) error {
	config := a.Service().LoadEmergencyConfig()
	found := a.discoverAll(ctx, config)[0]
	switch {
	case errors.Is(found.err, platform.ErrNotInstalled):
		return cliutil.Failed(fmt.Errorf("%w; name its directories with --bin and --data, or specify another host", found.err))
	case found.err != nil:
		return found.err
	case len(found.managers) == 0:
		return cliutil.Failed(errors.New("the connection works, but no queue manager was found"))
	}
	known := newKnownTargets(config)
	var targets []target
	var blocks []string
	for _, manager := range found.managers {
		t := known.classify(manager, found.host, false)
		t.HCL = a.block(t, found.host)
		targets = append(targets, t)
		blocks = append(blocks, t.HCL)
	}
	if slices.ContainsFunc(targets, func(t target) bool { return t.Enabled && t.Zone == "" && t.Platform != mq.Multiplatforms }) {
		a.Log.Warn(`the system's time zone is unknown; set "zone" in the blocks, or specify --zone`)
	}
	return a.PrintResult(map[string][]target{"targets": targets}, func() string { return strings.Join(blocks, "\n") })
}
