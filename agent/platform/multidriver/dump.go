package multidriver

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// dumpTimeout is the least time for dmpmqcfg, which gets a message for each object. Two
// dumps fit in the ten minutes that a plugin has to plan.
const dumpTimeout = 4 * time.Minute

var (
	// dumpCommand leaves out the options that reach another queue manager (-c, -r), read from
	// another queue (-q), reset sequence numbers (-s) or hide warnings (-z).
	dumpCommand    = lazyregexp.New(`^dmpmqcfg -m (\S+)( -a| -[otx] [a-z0-9]+)*$`)
	errDumpOptions = errors.New("dmpmqcfg must begin with -m and the query's queue manager, and may have only -a, -o, -t and -x")

	dumpError = lazyregexp.New(`(?m)^[ \t]*AMQ[0-9]{4}[EST]?:.*\n?`)
)

func isDump(q mq.Query) bool { return q.Language == mq.CTL && strings.HasPrefix(q.Text, "dmpmqcfg") }

// dump runs dmpmqcfg, which can report an error and still exit with 0. An error never
// contains the definitions, because they may have passwords.
func (s *session) dump(ctx context.Context, q mq.Query) ([]byte, error) {
	if match := dumpCommand.FindStringSubmatch(q.Text); len(match) < 2 || match[1] != q.QueueManager {
		return nil, errDumpOptions
	}
	result, err := s.runWithLogin(ctx, q.QueueManager, strings.Fields(q.Text), "")
	if err != nil {
		return nil, err
	}
	if result.ExitCode != 0 || dumpError.Match(result.Stderr) {
		result.Stdout = dumpError.Find(result.Stdout)
		return nil, connect.NewExitError(result)
	}
	return result.Stdout, nil
}
