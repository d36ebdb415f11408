package multi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/space"
)

// OpenUnits returns the units of work that MQ can roll back, oldest first, each with its risk if a
// command wrote to the log now. If the connections cannot be listed, a unit is assumed at the
// restart recovery point.
func OpenUnits(ctx context.Context, querier mq.Querier, target mq.Target, write space.LogWrite) ([]observe.OpenUnit, error) {
	units, listErr := observe.ReadUnits(ctx, querier, target)
	units = slices.DeleteFunc(units, func(unit observe.Pin) bool { return unit.IsPrepared })
	if len(units) == 0 && listErr == nil {
		return nil, nil
	}

	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	r.status = r.readStatus(statusQuery, logStatusQuery)
	current := r.statusPoint("CURRLOG")
	if !current.known {
		return nil, errors.New("DISPLAY QMSTATUS has not reported the current extent")
	}
	extentsAfter := func(extent string) int {
		_, number, err := mq.ParseExtent(extent)
		if err != nil {
			return write.Extents
		}
		return max(mq.ExtentDistance(number, current.number), 0)
	}
	if listErr != nil {
		description := fmt.Sprintf("oldest unit of work (the connections cannot be listed: %v)", listErr)
		units = []observe.Pin{{Segment: r.statusPoint("RECLOG").name(), Description: description}}
	}
	// Copies may have taken hours since the estimate. The queues have grown by no more than the log.
	write.Bytes += int64(extentsAfter(write.EstimatedIn)) * write.ExtentBytes

	slices.SortStableFunc(units, func(a, b observe.Pin) int { return cmp.Compare(extentsAfter(b.Segment), extentsAfter(a.Segment)) })
	var open []observe.OpenUnit
	for _, unit := range units {
		open = append(open, observe.OpenUnit{ID: unit.UnitID, Risk: write.RollbackRisk(unit.Description, extentsAfter(unit.Segment)+1)})
	}
	return open, nil
}

// The two newest files of a queue manager's error log.
const (
	newestErrorLog   = "AMQERR01.LOG"
	previousErrorLog = "AMQERR02.LOG"
)

// ErrorLogEnd returns the present end of the queue manager's error log, for [RollbacksAfter].
func ErrorLogEnd(ctx context.Context, querier mq.Querier, target mq.Target) (observe.ErrorLogPosition, error) {
	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	dataDir, _ := r.findDataDir() // the listing fails if the default is wrong
	dir := mq.JoinPath(cmp.Or(dataDir, dataRoot+mqini.MangledName(target.Name)), "errors")
	files, _, err := observe.ReadListing(ctx, querier, target, dir)
	if err != nil {
		return observe.ErrorLogPosition{}, err
	}
	end := observe.ErrorLogPosition{Directory: dir}
	for _, file := range files {
		if file.Name == newestErrorLog {
			end.Offset = file.Bytes
		}
	}
	return end, nil
}

// RollbacksAfter returns the messages after a position in the error log that say that MQ has rolled
// back units of work (AMQ7469), followed by those that name the units and applications. It returns
// none if there was no rollback. A position, unlike a time, needs neither a clock nor a time zone.
func RollbacksAfter(ctx context.Context, querier mq.Querier, target mq.Target, from observe.ErrorLogPosition) ([]string, error) {
	// offset is that of the content in the file, which may have been read only in part.
	read := func(name string) (offset int64, content []byte, err error) {
		response, err := querier.Query(ctx, mq.Query{Language: mq.File, QueueManager: target.Name, Text: mq.JoinPath(from.Directory, name)})
		offset, content = mq.CutOmitted(response.Body)
		return offset, content, err
	}
	offset, log, err := read(newestErrorLog)
	if err != nil {
		return nil, err
	}
	if offset == 0 && int64(len(log)) < from.Offset { // MQ has begun a new file
		var previous []byte
		offset, previous, err = read(previousErrorLog)
		if err != nil {
			return nil, err
		}
		log = slices.Concat(previous, log)
	}
	switch {
	case offset > from.Offset:
		return nil, errors.New("the error log has grown by more than mqhk reads")
	case offset+int64(len(log)) < from.Offset:
		return nil, errors.New("the error log has been shortened")
	}

	var rollbacks, names []string
	for record, err := range errlog.Scan(bytes.NewReader(log[from.Offset-offset:])) {
		switch {
		case err != nil: // a damaged part, such as the rest of a record that was being written
		case record.Meaning() == errlog.RolledBack && len(rollbacks) == 0:
			rollbacks = append(rollbacks, record.Text)
		case record.Meaning() == errlog.SpaceHeld && !slices.Contains(names, record.Text):
			names = append(names, record.Text)
		}
	}
	if len(rollbacks) == 0 {
		return nil, nil
	}
	return append(rollbacks, names...), nil
}
