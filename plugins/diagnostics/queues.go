package diagnostics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	maxLargeQueues = 5
	largeBytes     = 256 << 20
	largeDepth     = 50_000 // applies before MQ 9.1.5, which does not report the size

	// A queue threatens a disk that is diskPercent full if its file takes queuePercent of it.
	diskPercent, queuePercent = 80, 10
)

// adminQueue matches the queues to which the queue manager writes whether or not they are read.
var adminQueue = lazyregexp.New(`^SYSTEM\.ADMIN\.([A-Z]+\.EVENT|(STATISTICS|ACCOUNTING|ACTIVITY|TRACE\.ACTIVITY|TRACE\.ROUTE)\.QUEUE)$`)

func isLarge(q observe.QueueLoad) bool {
	return q.FileBytes >= largeBytes || q.FileBytes < 0 && q.Depth >= largeDepth
}

// checkQueues reports what it can, and returns the first error.
func (p *planner) checkQueues(ctx context.Context) error {
	queues, statusErr := p.readQueues(ctx)
	if len(queues) == 0 {
		return statusErr
	}
	manager, managerErr := p.display(ctx, queries.DeadLetters)
	maxDepths, depthErr := p.readMaxDepths(ctx, queues)
	threatBytes, diskErr := p.readThreatBytes(ctx, queues[0])
	for i, q := range queues {
		var verdict, subject, remedy string
		isFull := maxDepths[q.Name] > 0 && q.Depth >= maxDepths[q.Name]
		switch {
		case q.Depth > 0 && len(manager) > 0 && q.Name == observe.Attribute(manager[0], "DEADQ"):
			verdict = "dead letters"
			subject = "the dead-letter queue"
			remedy = "Correct the cause that the dead-letter headers give, then run the dead-letter queue handler (runmqdlq, or STRMQMDLQ on IBM i)."
		case isFull && strings.HasSuffix(q.Name, ".EVENT"):
			verdict = "full"
			subject = "the full event queue"
			remedy = "New events are lost. Have a monitor read the queue, or turn these events off with ALTER QMGR, or empty the queue and set CAPEXPRY."
		case isFull:
			verdict = "full"
			subject = "the full queue"
			remedy = "New records are lost. Have a monitor read the queue, or turn off the unused records (such as STATMQI, STATQ, ACCTMQI, ACCTQ or ACTVTRC)."
		case i >= maxLargeQueues || !isLarge(q):
			continue
		case q.Depth == 0:
			verdict = "large"
			subject = "the queue"
			remedy = "MQ shrinks the file of an empty queue later. Set MAXFSIZE to limit its growth."
		default:
			verdict = "large"
			subject = "the queue"
			remedy = "Check the application or channel that reads the queue. Limit it with MAXDEPTH, CAPEXPRY or, from MQ 9.1.5, MAXFSIZE."
		}
		object := queueObject(q, verdict)
		f := finding.New(finding.QueueUsesDisk, "%s %s has %s", subject, q.Name, object.Reason).About(q.Name).WithRemedy("%s", remedy)
		if threatBytes > 0 && q.FileBytes >= threatBytes {
			f = f.WithSeverity(finding.Warning).WithMeasurement(float64(q.FileBytes), finding.Bytes)
			f.Message += ", and the data disk is nearly full"
		}
		p.Objects = append(p.Objects, object)
		p.report(f)
	}
	for _, err := range []error{statusErr, managerErr, depthErr, diskErr} {
		if err != nil {
			return err
		}
	}
	return nil
}

func queueObject(q observe.QueueLoad, verdict string) sdk.Object {
	object := sdk.Object{
		Kind: "queue", Name: q.Name, Verdict: verdict, Reason: humanize.Count(q.Depth, "message"),
		Attributes: map[string]string{"depth": strconv.FormatInt(q.Depth, 10)},
	}
	if q.FileBytes >= 0 {
		object.Attributes["bytes"] = strconv.FormatInt(q.FileBytes, 10)
		object.Reason += " in a file of " + humanize.Bytes(q.FileBytes)
	}
	return object
}

// readQueues returns the queues that have messages or are large, largest first.
func (p *planner) readQueues(ctx context.Context) (queues []observe.QueueLoad, err error) {
	objects, err := p.display(ctx, queries.QueueStatus)
	for _, o := range objects {
		q, parseErr := observe.ParseQueueLoad(o)
		if err == nil {
			err = parseErr
		}
		if q.Depth > 0 || isLarge(q) {
			queues = append(queues, q)
		}
	}
	slices.SortStableFunc(queues, func(a, b observe.QueueLoad) int {
		return cmp.Or(cmp.Compare(b.FileBytes, a.FileBytes), cmp.Compare(b.Depth, a.Depth))
	})
	return queues, err
}

// readMaxDepths returns MAXDEPTH of the event and statistics queues among queues. It asks by
// name, because one damaged queue makes a display with a generic name fail.
func (p *planner) readMaxDepths(ctx context.Context, queues []observe.QueueLoad) (map[string]int64, error) {
	depths := map[string]int64{}
	for _, q := range queues {
		if !adminQueue.MatchString(q.Name) {
			continue
		}
		objects, err := p.display(ctx, "DISPLAY QLOCAL("+q.Name+") MAXDEPTH")
		if len(objects) == 0 {
			return depths, err
		}
		depths[q.Name] = number(objects[0], "MAXDEPTH")
	}
	return depths, nil
}

// readThreatBytes returns the size from which a queue file threatens the data disk. It is 0
// if the disk has room, and before MQ 9.3.2, which does not report that.
func (p *planner) readThreatBytes(ctx context.Context, largest observe.QueueLoad) (int64, error) {
	if largest.FileBytes < largeBytes {
		return 0, nil
	}
	status, err := p.display(ctx, queries.Status)
	if len(status) == 0 {
		return 0, err
	}
	prefix := "DAT"
	if number(status[0], "DATFSSZ") == 0 { // SHARED
		prefix = "QM"
	}
	if number(status[0], prefix+"FSUSE") < diskPercent {
		return 0, nil
	}
	return (number(status[0], prefix+"FSSZ") << 20) / 100 * queuePercent, nil
}

// number returns 0 if the attribute is missing or is not a number.
func number(o mqsc.Object, name string) int64 {
	n, _ := strconv.ParseInt(observe.Attribute(o, name), 10, 40)
	return n
}

// display returns the objects in a response. An unavailable queue manager has none. That is
// not an error, because the task for the log reports it.
func (p *planner) display(ctx context.Context, text string) ([]mqsc.Object, error) {
	response, err := p.host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: p.Target.Name, Text: text})
	if failed, ok := errors.AsType[*mq.QueryError](err); ok {
		response.Body = failed.Body
	}
	parsed, parseErr := mqsc.ParseResponse(response.Body)
	switch {
	case len(parsed.Objects) == 0 && mq.UnavailablePattern.Match(response.Body):
		return nil, nil
	case err != nil:
		return nil, err
	case parseErr != nil:
		return nil, fmt.Errorf("%s: %w", text, parseErr)
	case len(parsed.Objects) == 0:
		return nil, fmt.Errorf("%s shows nothing: %s", text, mq.FirstMessage(response.Body))
	}
	return parsed.Objects, nil
}
