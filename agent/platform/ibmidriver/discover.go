package ibmidriver

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// Discover returns the queue managers in the system's mqs.ini, with their libraries.
func Discover(ctx context.Context, t connect.CLTransport) (found []platform.QueueManager, err error) {
	reader, err := t.Reader(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, reader.Close()) }()
	response, err := reader.Query(ctx, mq.Query{Language: mq.File, Text: mqsIni})
	if err != nil {
		return nil, fmt.Errorf("reading %s: %s; check that IBM MQ is installed and that the user may read the file", mqsIni, platform.FailureText(err))
	}
	for _, stanza := range mqini.Parse(response.Body).All("QueueManager") {
		manager := platform.QueueManager{Platform: mq.IBMi}
		manager.Name, _ = stanza.Get("Name")
		manager.Library, _ = stanza.Get("Library")
		if err := cl.CheckName(manager.Library); err != nil {
			manager.Library = ""
			manager.Problem = "the Library in mqs.ini is an " + err.Error()
		}
		found = append(found, manager)
	}
	return found, nil
}

// Neighbors implements [platform.NeighborReader]. On IBM i, MQ never deletes a receiver, and each
// instance has its own.
func (Driver) Neighbors(ctx context.Context, querier mq.Querier, target mq.Target, except map[string]bool) (observe.Neighborhood, error) {
	response, err := querier.Query(ctx, mq.Query{Language: mq.File, QueueManager: target.ManagerName(), Text: mqsIni})
	if err != nil {
		return observe.Neighborhood{}, err
	}
	var neighbors []observe.Neighbor
	for _, manager := range mqini.Managers(mqini.Parse(response.Body)) {
		if !except[manager.Name] {
			neighbors = append(neighbors, observe.Neighbor{Name: manager.Name, LogGrows: true})
		}
	}
	return observe.NewNeighborhood(response.Body, neighbors), nil
}
