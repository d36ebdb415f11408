package multidriver

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
)

// Neighbors implements [platform.NeighborReader]. It takes the list from mqs.ini, so it also
// finds the queue managers that are stopped.
func (Driver) Neighbors(ctx context.Context, querier mq.Querier, target mq.Target, except map[string]bool) (observe.Neighborhood, error) {
	ctx = context.WithValue(ctx, surveyKey{}, survey{target.ManagerName(), except})
	read := func(path string) ([]byte, error) {
		response, err := querier.Query(ctx, mq.Query{Language: mq.File, QueueManager: target.ManagerName(), Text: path})
		return response.Body, err
	}
	list, err := read(mq.JoinPath(connect.DefaultDataRoot, mqsIniName))
	if err != nil {
		return observe.Neighborhood{}, err
	}
	neighbors, qmInis, mayBeShared := listNeighbors(mqini.Parse(list), except)
	for i, path := range qmInis {
		file, err := read(path)
		if isUnanswered(ctx, err) {
			return observe.Neighborhood{}, errors.Join(err, ctx.Err())
		}
		// On the passive node of an HA cluster, the file is missing, and so is the log.
		log := mqini.Log(mqini.Parse(file))
		neighbors[i].LogGrows = log.Type.Value == mqini.Linear && log.Management.Value != mqini.Automatic
	}
	if mayBeShared {
		response, err := querier.Query(ctx, mq.Query{Language: mq.CTL, QueueManager: target.ManagerName(), Text: strings.Join(listStates, " ")})
		if isUnanswered(ctx, err) {
			return observe.Neighborhood{}, errors.Join(err, ctx.Err())
		}
		passive := multi.RunningElsewhere(response.Body) // none if dspmq has failed
		for i := range neighbors {
			neighbors[i].RunsElsewhere = slices.Contains(passive, neighbors[i].Name)
		}
	}
	return observe.NewNeighborhood(list, neighbors), nil
}

func isUnanswered(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errors.Is(err, connect.ErrUnreachable) || errors.As(err, new(*mq.TimeoutError))
}

// listStates is the command that shows the untranslated states of all queue managers.
var listStates = []string{"dspmq", "-o", "status", "-n"}

// listNeighbors returns the queue managers in mqs.ini other than the named ones, and the qm.ini of each.
// mayBeShared reports whether any has a DataPath, which a multi-instance queue manager needs.
func listNeighbors(mqsIni mqini.File, except map[string]bool) (neighbors []observe.Neighbor, qmInis []string, mayBeShared bool) {
	for _, manager := range mqini.Managers(mqsIni) {
		dir, hasDir := manager.DataDir()
		if hasDir && !except[manager.Name] && validQueueManagerName.MatchString(manager.Name) {
			neighbors = append(neighbors, observe.Neighbor{Name: manager.Name})
			mayBeShared = mayBeShared || manager.DataPath != ""
			qmInis = append(qmInis, mq.JoinPath(dir, qmIniName))
		}
	}
	return neighbors, qmInis, mayBeShared
}

// A survey marks the queries of [Driver.Neighbors], so that a session can answer them with one command.
type survey struct {
	target string          // the queue manager whose installation runs the commands
	except map[string]bool // the names that are left out
}

type surveyKey struct{}

func surveyOf(ctx context.Context) (survey, bool) {
	s, ok := ctx.Value(surveyKey{}).(survey)
	return s, ok
}
