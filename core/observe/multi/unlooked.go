package multi

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

const rfc3339 = time.RFC3339

// doubt notes something that a plan can do without but a person should know was
// not looked at.
func (g *extentGatherer) doubt(format string, args ...any) {
	g.doubts = append(g.doubts, fmt.Sprintf(format, args...))
}

// noteUnlooked says what could not be checked, in one finding.
func (g *extentGatherer) noteUnlooked() {
	if g.Observed.IsZero() {
		g.doubt("when the answers were given (CLOCK)")
	}
	if len(g.doubts) > 0 {
		g.AddFinding(finding.NotChecked, "not checked: %s", strings.Join(g.doubts, "; "))
	}
}

// readFileSystem notes how much room the file system of the log has: by the view
// SPACE, else by LOGFSSZ, in megabytes, and LOGFSUSE, in per cent. SHARED means
// that the log is on the file system that QMFSSZ and QMFSUSE describe.
func (g *extentGatherer) readFileSystem() {
	log := &g.facts.Log
	if space, err := ReadPathSpace(g.Context, g.Asker, g.Target, log.Directory); err == nil {
		log.Size, log.Free = space.Size, space.Free
		return
	}
	total, _ := g.status.tells("LOGFSSZ")
	used, reported := g.status.tells("LOGFSUSE")
	if total == "SHARED" || used == "SHARED" {
		total, _ = g.status.tells("QMFSSZ")
		used, _ = g.status.tells("QMFSUSE")
	}
	size, errSize := strconv.ParseInt(total, 10, 40)
	percent, errUsed := strconv.ParseInt(used, 10, 8)
	if errSize == nil && errUsed == nil && size > 0 && percent >= 0 && percent <= 100 {
		log.Size = size << 20
		log.Free = log.Size / 100 * (100 - percent)
	} else if reported && (errSize != nil || errUsed != nil) {
		g.doubt("how full the file system of the log is (SPACE, LOGFSUSE or QMFSUSE)")
	}
}

// ReadPathSpace asks how much room the file system has in which a directory
// lies, by the view SPACE. An error says why that is not told.
func ReadPathSpace(ctx context.Context, asker mq.Asker, target mq.Target, path string) (observe.PoolSpace, error) {
	view := mq.Question{Language: mq.Space, QueueManager: target.Name, Text: path}
	answer, err := asker.Ask(ctx, view)
	if err != nil {
		return observe.PoolSpace{}, err
	}
	space, err := observe.ParseSpace(answer.Body)
	if err != nil {
		return observe.PoolSpace{}, fmt.Errorf("%s: %w", view, err)
	}
	return space, nil
}
