package multidriver

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// Neighbors implements [platform.NeighborReader]. It reads only mqs.ini and qm.ini, so it also
// finds the queue managers that are stopped.
func (Driver) Neighbors(ctx context.Context, querier mq.Querier, target mq.Target, except map[string]bool) ([]observe.Neighbor, error) {
	ctx = context.WithValue(ctx, surveyKey{}, except)
	read := func(path string) (mqini.File, error) {
		response, err := querier.Query(ctx, mq.Query{Language: mq.File, QueueManager: target.ManagerName(), Text: path})
		return mqini.Parse(response.Body), err
	}
	list, err := read(mq.JoinPath(connect.DefaultDataRoot, mqsIniName))
	if err != nil {
		return nil, err
	}
	neighbors, qmInis := listNeighbors(list, except)
	for i, path := range qmInis {
		file, err := read(path)
		if ctx.Err() != nil || errors.Is(err, connect.ErrUnreachable) || errors.As(err, new(*mq.TimeoutError)) {
			return nil, errors.Join(err, ctx.Err())
		}
		// On the passive node of an HA cluster, the file is missing, and so is the log.
		log := mqini.Log(file)
		neighbors[i].LogGrows = log.Type.Value == mqini.Linear && log.Management.Value != mqini.Automatic
	}
	return neighbors, nil
}

// listNeighbors returns the queue managers in mqs.ini other than the named ones, and the qm.ini of each.
func listNeighbors(mqsIni mqini.File, except map[string]bool) (neighbors []observe.Neighbor, qmInis []string) {
	for _, manager := range mqini.Managers(mqsIni) {
		dir, hasDir := manager.DataDir()
		if hasDir && !except[manager.Name] && validQueueManagerName.MatchString(manager.Name) {
			neighbors = append(neighbors, observe.Neighbor{Name: manager.Name, HasDataPath: manager.DataPath != ""})
			qmInis = append(qmInis, mq.JoinPath(dir, qmIniName))
		}
	}
	return neighbors, qmInis
}

// surveyKey marks the queries of [Driver.Neighbors], so that a session can read their files with one
// command. Its value has the names that are left out.
type surveyKey struct{}

func surveyOf(ctx context.Context) (except map[string]bool, isSurvey bool) {
	except, isSurvey = ctx.Value(surveyKey{}).(map[string]bool)
	return except, isSurvey
}
