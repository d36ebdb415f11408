package service

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
)

// A local connection with the argument "host" works only on that machine. Another machine
// may have a different queue manager of the same name.

// checkTargetHost returns an error unless host is empty or names this machine.
func checkTargetHost(target mq.Target, host string) error {
	if host == "" {
		return nil
	}
	own, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("%s is on host %q, and the name of this host is unknown: %w", target.Name, host, err)
	}
	if short, _, _ := strings.Cut(own, "."); strings.EqualFold(host, own) || strings.EqualFold(host, short) {
		return nil
	}
	return fmt.Errorf(`%s is on host %q, but this is host %q; run mqhk there, or correct "host" in its connection block`, target.Name, host, own)
}

// failingDialer is the dialer of a target that cannot be used, such as one on another host.
type failingDialer struct{ err error }

func (d failingDialer) Reader(context.Context) (connect.Reader, error) { return nil, d.err }
func (d failingDialer) Writer(context.Context) (connect.Writer, error) { return nil, d.err }

// onThisHost returns t without the targets on other hosts, so that they are neither
// claimed nor recorded as failed or missed here. It is an error if none remains, or if a
// pattern selects only such targets.
func (t targetSet) onThisHost(patterns []string) (targetSet, error) {
	all := t.list
	t.list = slices.DeleteFunc(slices.Clone(all), func(target mq.Target) bool { return t.connections[target.Name].otherHost != nil })
	if len(t.list) == len(all) {
		return t, nil
	}
	t.onOtherHosts = slices.DeleteFunc(slices.Clone(all), func(target mq.Target) bool { return t.connections[target.Name].otherHost == nil })
	for _, pattern := range patterns {
		if matched := matchTargets(all, pattern); len(matched) > 0 && len(matchTargets(t.list, pattern)) == 0 {
			return t, InvalidError(t.connections[matched[0].Name].otherHost)
		}
	}
	if len(t.list) == 0 {
		return t, InvalidError(t.connections[all[0].Name].otherHost)
	}
	return t, nil
}

// OtherHostTargets returns the targets on other hosts if the ledger is shared, and so has
// their runs.
func (s *Session) OtherHostTargets() []mq.Target {
	if s.Config.Ledger.URL.Reveal() == "" {
		return nil
	}
	return s.targets.onOtherHosts
}
