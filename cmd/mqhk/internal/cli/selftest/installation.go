package selftest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/setup"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// options select the installation to test.
type options struct {
	address, container string
	simulator, yes     bool
	misreport          string
}

const announcement = `The self-test takes a few minutes. With IBM MQ %s %s, it will:

  - create the queue managers %s1 to %[3]s%d, one at a time,
    each with up to 40 MiB of log and no listener
  - put messages, and archive, delete and restore their log extents
  - delete a queue's file, recover the queue, restart and compare the messages
  - record the image of a queue that is larger than the active log
  - start the last queue manager from a copy of its files, as after a crash;
    it and its copies are in a new directory in %[5]s
  - delete these queue managers and that directory, also after Ctrl-C

It changes no other queue manager. MQ may report the deliberate damage and a
full log in its error logs and in FDC files, which are left in place.

`

// testInstallation runs all scenarios. It returns an error only if it could not begin.
func testInstallation(ctx context.Context, cmd *cobra.Command, r *reporter, o options) error {
	dir, err := os.MkdirTemp("", "mqhk-selftest-")
	if err != nil {
		return cliutil.Failed(err)
	}
	defer os.RemoveAll(dir)
	transport, where, err := o.transport(ctx, cmd, r, dir)
	if err != nil {
		return cliutil.Exit(cmp.Or(cliutil.ExitCode(err), cliutil.ExitFailed), err)
	}
	h := &host{HostTransport: transport}
	session, err := h.OpenHost(ctx, connect.Apply)
	if err != nil {
		return cliutil.Failed(err)
	}
	h.session = session
	defer func() { _ = h.session.Close() }() // every command has ended
	if err := h.findInstallation(ctx, where); err != nil {
		return cliutil.Failed(err)
	}
	if o.simulator {
		h.bin = "" // its commands are not files, which mqhk would look for on Windows
	}
	prefix := mq.NewSelfTestPrefix()
	if !o.simulator {
		fmt.Fprintf(r.app.Stderr, announcement, h.version, where, prefix, len(scenarios), h.dataRoot)
		if h.samplesErr != nil {
			fmt.Fprintf(r.app.Stderr, "No recovery will be tested: %v.\n\n", h.samplesErr)
		}
		if err := o.confirm(ctx, cmd); err != nil {
			return err
		}
	}

	// A second signal would end the process before it has cleaned up. A terminal that is
	// closed can send two.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	r.app.ExtendGrace(5 * commandTimeout)
	defer context.AfterFunc(ctx, func() { r.app.Log.Warn("interrupted; wait while the temporary queue manager is deleted") })()

	if h.version == "" || h.dataRoot == "" {
		r.check("dspmqver", errors.New("it shows no Version or DataPath"))
	} else {
		r.pass("dspmqver", "version "+h.version)
	}
	r.check("sample programs", h.samplesErr) // without a recovery, the test must not pass
	r.isRestartRuleUntested = true
	for i, s := range scenarios {
		t := &test{host: h, name: fmt.Sprint(prefix, i+1), scenario: s, report: r}
		if err := t.configure(dir); err != nil {
			r.check(s.name, err)
		} else if ctx.Err() == nil {
			t.runSteps(ctx)
		}
	}
	r.skip("standby", "a standby instance or a passive cluster node needs a second host")
	if o.simulator {
		r.skip("IBM MQ", "this was mqhk's own simulator, which proves nothing about IBM MQ")
	}
	r.noteReplyVariants(h.log.String())
	r.addText("commands.txt", h.log.String())
	return nil
}

// transport returns the transport to the host, and says where that is.
func (o options) transport(ctx context.Context, cmd *cobra.Command, r *reporter, dir string) (_ connect.HostTransport, where string, err error) {
	var prefix []string
	switch {
	case o.simulator:
		transport, err := simulatedHost(ctx, filepath.Join(dir, "estate"), o.misreport)
		return transport, "in the simulator", err
	case o.container != "":
		prefix, err = containerPrefix(ctx, o.container)
		if err != nil {
			return nil, "", err
		}
		r.hide(o.container)
		where = "in container " + o.container
	default:
		where = "on this host"
	}
	if u, err := url.Parse(o.address); err == nil && u.Host != "" {
		r.hide(u.Hostname(), u.User.Username(), cmd.Flag("sudo-user").Value.String())
		r.hide(strings.FieldsFunc(cmd.Flag("jump-host").Value.String(), func(c rune) bool { return c == '@' || c == ':' })...)
		where = "on " + u.Hostname()
	}
	block, err := setup.ConnectionBlock(r.app, cmd, o.address, prefix...)
	if err != nil {
		return nil, "", err
	}
	transport, err := service.HostTransport(block)
	return transport, where, err
}

// simulatedHost creates an estate. Its host needs one queue manager, which is not tested.
func simulatedHost(ctx context.Context, dir, misreport string) (connect.HostTransport, error) {
	variants := map[string]variant.Set{"RECLOG": {variant.ReclogTooLate}, "MEDIALOG": {variant.MedialogTooLate}}[misreport]
	estate, err := sim.Create(ctx, dir, sim.Settings{Zone: "UTC", Start: time.Now(), NoSync: true, Variants: variants})
	if err != nil {
		return nil, err
	}
	spec := multisim.Spec{Name: "QM1", Log: multisim.LogSettings{FilePages: 64}}
	err = estate.Add(ctx, sim.Multi{Spec: spec})
	return simulatedTransport{simconn.NewEstates().Transport(dir, spec.Name)}, errors.Join(err, estate.Close(ctx))
}

// simulatedTransport adds the [fileTools] of this machine to a simulated host, which has only
// MQ's commands. The files of that host are files of this machine.
type simulatedTransport struct{ connect.HostTransport }

func (t simulatedTransport) OpenHost(ctx context.Context, mode connect.Mode) (connect.Host, error) {
	session, err := t.HostTransport.OpenHost(ctx, mode)
	session.Exec = simulatedExecutor{session.Exec}
	return session, err
}

type simulatedExecutor struct{ connect.Executor }

func (e simulatedExecutor) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if slices.Contains(fileTools, argv[0]) {
		return local.New(local.Settings{}).Run(ctx, argv, stdin)
	}
	return e.Executor.Run(ctx, argv, stdin)
}

// containerPrefix returns the command that runs a program in a container.
func containerPrefix(ctx context.Context, name string) ([]string, error) {
	var reasons []string
	for _, tool := range []string{"docker", "podman"} {
		output, err := exec.CommandContext(ctx, tool, "exec", "-i", name, "true").CombinedOutput()
		if err == nil {
			return []string{tool, "exec", "-i", name}, nil
		}
		reasons = append(reasons, tool+": "+cmp.Or(mq.FirstLine(output), err.Error()))
	}
	return nil, fmt.Errorf("cannot run commands in container %s: %s", name, strings.Join(reasons, "; "))
}

func (o options) confirm(ctx context.Context, cmd *cobra.Command) error {
	if o.yes {
		return nil
	}
	input, ok := cmd.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(int(input.Fd())) {
		return cliutil.Usagef("cannot ask for confirmation, because standard input is not a terminal; add --yes to go ahead")
	}
	cmd.PrintErr("Continue? [y/N] ")
	answers := make(chan string, 1)
	go func() {
		var answer string
		_, _ = fmt.Fscanln(input, &answer) // no answer means no
		answers <- strings.ToLower(answer)
	}()
	select {
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
	case <-ctx.Done():
	}
	return cliutil.Failed(errors.New("canceled; nothing was created"))
}
