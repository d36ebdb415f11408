package mqweb

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// QueueManager describes a queue manager in the installation of a server.
type QueueManager struct {
	Name  string
	State string // as the server reports it, such as "running" or "ended"
	// Platform is empty if the queue manager cannot be queried and is not in a known group.
	Platform mq.Platform `json:"-"`
	Group    string      `json:"-"` // z/OS: its queue-sharing group, if any
	Members  []string    `json:"-"` // all members of Group, including those on other systems
	Problem  string      `json:"-"` // why the fields above may be incomplete
}

const stateRunning = "running"

// ListQueueManagers returns the server's queue managers. It sends DISPLAY commands to
// those that are running.
func (s Server) ListQueueManagers(ctx context.Context) ([]QueueManager, error) {
	c, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	list := slices.Clone(*c.local.Load())
	for i := range list {
		if m := &list[i]; m.State == stateRunning && m.Group == "" {
			if err := c.describe(ctx, m); err != nil {
				m.Problem = err.Error()
			}
			for j := range list {
				if slices.Contains(m.Members, list[j].Name) {
					list[j].Platform, list[j].Group, list[j].Members = mq.ZOS, m.Group, m.Members
				}
			}
		}
	}
	return list, ctx.Err()
}

var ibmiPlatform = regexp.MustCompile(`PLATFORM\(OS400 *\)`)

// describe sets the platform, group and members of a running queue manager.
func (c *session) describe(ctx context.Context, m *QueueManager) error {
	s := &targetSession{c, mq.Target{Name: m.Name}}
	r, err := s.run(ctx, m.Name, "DISPLAY QMGR PLATFORM")
	switch {
	case err != nil:
		return err
	case r.isZOS:
		m.Platform = mq.ZOS
	case r.failure != nil:
		return errors.New(r.failure.Text)
	case ibmiPlatform.Match(r.Body):
		m.Platform = mq.IBMi
		return nil
	default:
		m.Platform = mq.Multiplatforms
		return nil
	}
	s.target.Platform = mq.ZOS
	group, err := zos.Read(ctx, s, s.target, 0)
	if err == nil && group.Members[0].System["QSGNAME"] != "" {
		m.Group = strings.TrimRight(group.Members[0].System["QSGNAME"], "@") // IBM pads short names with @
		s.target = mq.Target{Name: m.Group, Platform: mq.ZOS, Group: true, Members: []string{m.Name}}
		group, err = zos.Read(ctx, s, s.target, 0)
		for _, member := range group.Members {
			m.Members = append(m.Members, member.Name)
		}
	}
	if err == nil && len(group.Findings) > 0 {
		return errors.New(group.Findings[0].Text)
	}
	return err
}
