package zos

import (
	"context"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// FollowingJobs predicts the queries for batch programs that [Read] sends after q, and that do not
// depend on its response. A connection can run them in the same job. earlier repeats the
// responses that Read has had. A wrong prediction costs only a step or a job.
func FollowingJobs(ctx context.Context, earlier mq.Querier, target mq.Target, q mq.Query) []mq.Query {
	isLastNames := listsByName(q) && strings.Count(q.Text, "\n") < listcatBatchSize-1
	if isLastNames {
		return nil
	}
	wanted := Archives | BSDS | ArchiveCatalog
	if target.Group && q.QueueManager == target.Name {
		wanted = Catalog
	}
	p := &jobPredictor{earlier: earlier, first: q}
	_, err := Read(ctx, p, target, wanted)
	i := slices.Index(p.queries, q)
	if err != nil || i < 0 {
		return nil
	}
	return p.queries[i+1:]
}

func listsByName(q mq.Query) bool { return strings.HasPrefix(q.Text, listcatEntries) }

// jobPredictor notes the queries of the same kind as the first, instead of sending them.
type jobPredictor struct {
	earlier mq.Querier
	first   mq.Query
	queries []mq.Query
}

func (p *jobPredictor) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	switch {
	case q.Language == mq.MQSC:
		return p.earlier.Query(ctx, q)
	case listsByName(p.first) && q.QueueManager != p.first.QueueManager: // its names are not known yet
	case listsByName(p.first) && !listsByName(q): // the names come from this response
		return p.earlier.Query(ctx, q)
	default:
		p.queries = append(p.queries, q)
	}
	return mq.Response{}, &mq.NoResponseError{Query: q}
}
