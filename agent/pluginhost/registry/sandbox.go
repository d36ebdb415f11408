package registry

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/policies"
)

// PrivatePath is a file or directory that no sandbox may read.
type PrivatePath struct {
	Path string
	What string // such as "a key"
}

// SandboxStatus says how far the third-party plugin or script of that name is confined when it runs.
func (r *Registry) SandboxStatus(name string) sandbox.Status {
	if r.Settings.Sandbox == policies.SandboxOff {
		return sandbox.Status{Reason: `the plugins block has sandbox = "off"`}
	}
	if err := sandbox.Check(); err != nil {
		return sandbox.Status{Reason: err.Error()}
	}
	access := r.Settings.Access[name]
	return sandbox.Status{InForce: !access.Network, Read: access.Read, Network: access.Network}
}

// WithSandbox adds the status of its sandbox to an entry that could be started. If the sandbox
// prevents the start, the entry becomes Broken.
func (r *Registry) WithSandbox(e Entry) Entry {
	if e.State != Locked && e.State != NotLocked && e.State != Ready {
		return e
	}
	if _, err := r.SandboxFor(e.Name); err != nil {
		e.State = Broken
		e.Reason = err.Error()
		e.Fix = ""
		return e
	}
	e.Sandbox = new(r.SandboxStatus(e.Name))
	return e
}

// SandboxFor returns the sandbox of the third-party plugin or script of that name, or nil if it
// runs without one. With an error, it must not be started.
func (r *Registry) SandboxFor(name string) (*sandbox.Policy, error) {
	if r.Settings.Sandbox == policies.SandboxOff {
		return nil, nil
	}
	err := sandbox.Check()
	if errors.As(err, new(*sandbox.UnavailableError)) {
		return nil, fmt.Errorf("%s is not started, because there is no sandbox: %w. %s", name, err, r.sandboxOffAdvice())
	}
	if err != nil {
		return nil, err
	}
	access := r.Settings.Access[name]
	policy := &sandbox.Policy{Network: access.Network}
	for _, dir := range append([]string{r.Settings.Directory}, access.Read...) {
		if dir != "" {
			policy.Read = append(policy.Read, sandbox.Resolve(dir))
		}
	}
	if err := r.checkReadable(policy); err != nil {
		return nil, fmt.Errorf("%s is not started, because %w", name, err)
	}
	return policy, nil
}

// sandboxOffAdvice says how to do without the sandbox, and what that risks.
func (r *Registry) sandboxOffAdvice() string {
	edit := "write `sandbox = \"off\"` in the plugins block at " + r.Settings.At.String()
	if r.Settings.At.Line == 0 {
		edit = "add `plugins { sandbox = \"off\" }` to the configuration"
	}
	return "If you trust all your scripts and third-party plugins, " + edit +
		". They can then do anything that mqhk's user can, such as delete log, even in a dry run"
}

// checkReadable returns an error if a policy would let a program read what is private.
func (r *Registry) checkReadable(policy *sandbox.Policy) error {
	if r.Private == nil {
		return nil
	}
	readable := policy.Readable()
	for _, private := range r.Private() {
		path := sandbox.Resolve(private.Path)
		for i, dir := range readable {
			isChosen := i < len(policy.Read)
			if !sandbox.Contains(dir, path) && (!isChosen || !sandbox.Contains(path, dir)) {
				continue
			}
			remedy := "move that to another directory"
			switch {
			case i == 0 && r.Settings.Directory != "":
				remedy = fmt.Sprintf(`give plugins and scripts a directory of their own, and correct "directory" at %s`, r.Settings.At)
			case isChosen:
				remedy = fmt.Sprintf(`name a narrower directory in "read", in the plugins block at %s`, r.Settings.At)
			}
			return fmt.Errorf("its sandbox could read %s, and with it %s (%s); %s", dir, private.What, private.Path, remedy)
		}
	}
	return nil
}
