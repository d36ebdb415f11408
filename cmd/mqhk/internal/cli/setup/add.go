package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// failure is a host from which init could add nothing.
type failure struct {
	Address string `json:"address"`
	Error   string `json:"error"`

	err error
}

// policyBlock is a target block that an operator must add to a policy.
type policyBlock struct {
	Policy string `json:"policy"`
	At     string `json:"at"` // the position of the policy
	HCL    string `json:"hcl"`
}

// configureHosts adds the new queue managers of the hosts to the configuration.
func (a *app) configureHosts(ctx context.Context, r *result, created *createdPaths) error {
	if err := created.mkdirAll(a.ConfigDir()); err != nil {
		return err
	}
	// Only a valid configuration shows whether a policy would take a new target live.
	config, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	retired, err := a.Service().RetiredTargets(ctx)
	if err != nil {
		return err
	}
	known := newKnownTargets(config)
	for _, found := range a.discoverAll(ctx, config) {
		if err := found.check(); err != nil {
			r.Failed = append(r.Failed, failure{Address: found.address, Error: err.Error(), err: err})
			continue
		}
		for _, manager := range found.managers {
			t := known.classify(manager, found.host, a.all)
			if path, text := a.commentedFile(t); t.isWanted && path != "" && !found.isNamedIn(text) {
				known.renameNamesake(&t, "that is commented out in "+path, found.host)
			}
			if t.isWanted && slices.Contains(retired, t.label()) {
				t.skip("retired; if this is a new queue manager, write its block by hand; if it is the same one, first run: mqhk target retire " + t.label() + " --undo")
				t.isWanted = false
			}
			if err := t.keepInModePlan(config); err != nil {
				return err
			}
			t.HCL = a.block(t, found.host)
			known.add(t, found.host)
			r.Targets = append(r.Targets, t)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if !slices.ContainsFunc(r.Targets, func(t target) bool { return t.isWanted || t.Configured }) {
		return a.nothingUsable(*r)
	}
	for i := range r.Targets {
		if err := a.writeTarget(r, created, &r.Targets[i]); err != nil {
			return err
		}
	}
	if len(service.SitePolicies(config)) == 0 {
		if err := a.writePolicy(r, created, ""); err != nil {
			return err
		}
	}
	return a.checkResult()
}

// checkResult returns an error if a new target conflicts with a policy. An agent would then delete nothing.
func (a *app) checkResult() error {
	svc := a.Service()
	svc.Log = slog.New(slog.DiscardHandler) // the warnings were shown before
	if _, err := svc.LoadConfig(); err != nil {
		return cliutil.Usagef("nothing was added, because the configuration would become invalid:\n%v", err)
	}
	return nil
}

// check returns why init can add nothing from a host, or nil.
func (d discovery) check() error {
	const locationHint = "If IBM MQ is installed elsewhere, name its directories with --bin and --data."
	isLocal := d.address == ""
	lacksZone := func(m platform.QueueManager) bool { return m.Zone == "" }
	switch {
	case isLocal && errors.Is(d.err, platform.ErrNotInstalled):
		return fmt.Errorf("%w\n%s\nFor IBM i, z/OS or another host, give its address; see: mqhk init --help\n%s", d.err, simulatorHint, locationHint)
	case isLocal && errors.Is(d.err, fs.ErrPermission):
		return fmt.Errorf("%w; run mqhk as a member of group mqm", d.err)
	case isLocal && d.err != nil, errors.Is(d.err, platform.ErrNotInstalled):
		return fmt.Errorf("%w\n%s", d.err, locationHint)
	case d.err != nil:
		return d.err
	case isLocal && len(d.managers) == 0:
		return fmt.Errorf("this host has no queue managers; create one with crtmqm\n%s", simulatorHint)
	case !isLocal && slices.ContainsFunc(d.managers, lacksZone):
		return cliutil.Usagef("its time zone cannot be detected; specify it with --zone, as in --zone Europe/Berlin")
	}
	return nil
}

// keepInModePlan comments t out if a policy could change it, and gives it the blocks that prevent that.
func (t *target) keepInModePlan(config *policies.Configuration) error {
	if !t.isWanted {
		return nil
	}
	var names []string
	for _, p := range policies.For(service.SitePolicies(config), t.label()) {
		isLive := func(task policies.Task) bool { return task.Matches(t.asTarget()) && p.ModeOf(task) == policies.Apply }
		if !slices.ContainsFunc(p.AllTasks(), isLive) {
			continue
		}
		text, err := config.TargetBlock(p, t.label(), []policies.Change{{Setting: "mode", Value: quote(string(policies.Plan))}})
		if err != nil {
			return fmt.Errorf("keeping %s in mode plan under policy %s: %w", t.label(), p.Name, err)
		}
		t.PolicyBlocks = append(t.PolicyBlocks, policyBlock{Policy: p.Name, At: fmt.Sprintf("%s:%d", p.At.File, p.At.Line), HCL: text})
		names = append(names, p.Name)
	}
	if len(names) == 0 {
		return nil
	}
	reason := "it would go live at once under the policy " + strings.Join(names, " and ")
	if !t.Enabled {
		reason = t.Problem + "; " + reason
	}
	t.skip(reason)
	return nil
}

// writeTarget gives t a file of its own, unless an earlier init has written it commented out.
func (a *app) writeTarget(r *result, created *createdPaths, t *target) error {
	if !t.isWanted {
		return nil
	}
	if path, _ := a.commentedFile(*t); path != "" {
		t.File = path
		if t.Enabled {
			t.skip("to include it, remove the # from its block")
		}
		return nil
	}
	t.File = unusedFile(a.ConfigDir(), t.fileStem())
	return r.addFile(created, t.File, t.HCL)
}

func (t target) fileStem() string {
	if strings.EqualFold(t.label(), policyFileStem) { // some file systems ignore the letter case
		return t.label() + "-target"
	}
	return t.label()
}

// commentedFile returns the file in which a target with the label of t is commented out, or "".
func (a *app) commentedFile(t target) (path, text string) {
	for path := range existingFiles(a.ConfigDir(), t.fileStem()) {
		if content, _ := os.ReadFile(path); strings.Contains(string(content), commentOut(t.header())) {
			return path, string(content)
		}
	}
	return "", ""
}

// isNamedIn reports whether the text of a block may be for this host.
func (h host) isNamedIn(text string) bool {
	name := h.block.RemoteHost()
	return name == "" || strings.Contains(strings.ToLower(text), quote(name))
}

// nothingUsable returns the error of an init that has found nothing to configure.
func (a *app) nothingUsable(r result) error {
	if len(r.Targets) == 0 && len(r.Failed) == 0 {
		return errors.New("the connection works, but no queue manager was found")
	}
	if len(r.Targets) == 0 {
		return a.failureOf(r.Failed)
	}
	var problems strings.Builder
	for _, t := range r.Targets {
		fmt.Fprintf(&problems, "  %s\n", strings.Join(t.columns(), "  "))
	}
	err := fmt.Errorf("no queue manager can be used now:\n%sCorrect this and run mqhk init again, or use --all to add those that cannot be queried", &problems)
	if failed := a.failureOf(r.Failed); failed != nil {
		return fmt.Errorf("%w\n%s", err, failed.Error())
	}
	return err
}

// failureOf returns the error that names the failed hosts, or nil.
func (a *app) failureOf(failed []failure) error {
	switch {
	case len(failed) == 0:
		return nil
	case len(a.hosts) == 1 && cliutil.ExitCode(failed[0].err) == cliutil.ExitUsage:
		return cliutil.Usagef("%s: %s", failed[0].Address, failed[0].Error)
	case len(a.hosts) == 1:
		return cliutil.Failed(failed[0].err)
	}
	text := fmt.Sprintf("nothing was added from %d of %s; correct this, and run mqhk init again:", len(failed), humanize.Count(len(a.hosts), "host"))
	for _, f := range failed {
		text += "\n  " + f.Address + ": " + strings.ReplaceAll(f.Error, "\n", "\n    ")
	}
	return cliutil.Failed(errors.New(text))
}
