package mqweb

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// QueueManager describes a queue manager in the installation of a server.
type QueueManager struct {
	Name  string
	State string // as the server reports it, such as "running" or "ended"
	// Platform is empty unless the queue manager is known to be on z/OS.
	Platform mq.Platform `json:"-"`
	Group    string      `json:"-"` // its queue-sharing group, if any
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
	defer c.logOut(ctx)
	list := slices.Clone(*c.local.Load())
	for i := range list {
		if m := &list[i]; m.State == stateRunning && m.Group == "" {
			if err := c.describe(ctx, m); err != nil {
				m.Problem = err.Error()
			}
			for j := range list {
				if slices.Contains(m.Members, list[j].Name) {
					list[j].Platform = mq.ZOS
					list[j].Group = m.Group
					list[j].Members = m.Members
				}
			}
		}
	}
	return list, ctx.Err()
}

// describe sets the platform, group and members of a running queue manager.
func (c *session) describe(ctx context.Context, m *QueueManager) error {
	s := &targetSession{c, mq.Target{Name: m.Name}}
	// Unlike DISPLAY SYSTEM, this command is valid on all platforms.
	if _, err := s.run(ctx, m.Name, "DISPLAY QMGR PLATFORM"); errors.Is(err, errNotZOS) {
		return errors.New("it is not on z/OS, and mqweb cannot reach its log; use its address ssh://USER@HOST")
	} else if err != nil {
		return err
	}
	m.Platform = mq.ZOS
	system, err := s.report(ctx, "DISPLAY SYSTEM", "CSQJ322I")
	for _, setting := range system.Settings() {
		if setting.Name == "QSGNAME" {
			m.Group = strings.TrimRight(setting.Value(), "@") // IBM pads short names with @
		}
	}
	if m.Group == "" {
		return err
	}
	group, err := s.report(ctx, "DISPLAY GROUP", "CSQ5102I")
	table, _ := group.ReadTable()
	for _, row := range table.Rows {
		if name := table.Get(row, "NAME"); name != "" {
			m.Members = append(m.Members, name)
		}
	}
	slices.Sort(m.Members)
	return err
}

// report runs a DISPLAY command on z/OS and returns the report with the given message ID.
func (s *targetSession) report(ctx context.Context, command, id string) (mqsc.Message, error) {
	response, err := s.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: s.target.Name, Text: command})
	if err != nil {
		return mqsc.Message{}, err
	}
	parsed, _ := mqsc.ParseReplies(response.Body) // Query has verified it
	for _, part := range parsed.Replies {
		if message, ok := part.Message(id); ok && message.Ended() {
			return message, nil
		}
	}
	return mqsc.Message{}, fmt.Errorf("%s: report %s is missing or incomplete", command, id)
}
