package multi

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// measureFromPercent is the usage from which the file system itself is asked. The status has
// only whole percents, and may count reserved blocks differently, so near a threshold it
// could contradict a plan.
const measureFromPercent = 70

// ReadCondition reads whether a queue manager is running, and how full its log file system
// is. From MQ 9.3.2 on, a healthy queue manager needs one query, DISPLAY QMSTATUS. The error
// means that it is unknown whether the queue manager is running.
func ReadCondition(ctx context.Context, querier mq.Querier, target mq.Target) (observe.Condition, error) {
	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	r.status = r.readStatus(statusQuery, logStatusQuery)
	if state, _ := r.status.attribute("STATUS"); !isRunning(state) {
		r.checkRunning()
		if r.dspmqState == "" && r.status.kind != statusOK && r.status.kind != statusDown {
			return observe.Condition{}, errors.New(r.facts.Log.NotRunningReason)
		}
	}
	isElsewhere := r.facts.Log.Host == HostElsewhere
	if isElsewhere {
		r.reportStandby()
	}
	r.checkQuorum()

	c := observe.Condition{
		Observed: r.Observed,
		Standby:  r.Inventory.IsStandby(),
		Checked:  []finding.Subject{{Code: finding.QueueManagerNotRunning}, {Code: finding.QuorumReduced}},
	}
	c.Findings = finding.Select(r.Inventory.Findings, c.Checked)
	if !isElsewhere {
		c.Space, c.SpaceErr = r.readSpaceCheaply()
		c.Disk = r.facts.Log.Directory
		r.readDataDisk()
		c.DataDiskPercent = r.facts.DataDiskUsed
	}
	return c, nil
}

// readSpaceCheaply finds the log directory and returns its space, from the status if that
// shows plenty.
func (r *logReader) readSpaceCheaply() (observe.PoolSpace, error) {
	if r.status.logPath() == "" {
		r.readSettings()
	}
	path, _ := r.logDirectory()
	r.facts.Log.Directory = mqini.ActiveDir(path)
	space, ok := r.status.logSpace()
	if ok && space.Size-space.Free < space.Size/100*measureFromPercent {
		return space, nil
	}
	err := r.readFileSystem()
	return observe.PoolSpace{Size: r.facts.Log.Size, Free: r.facts.Log.Free}, err
}
