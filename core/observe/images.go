package observe

import (
	"context"
	"strconv"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
)

// ImageSchedule says when a queue manager records media images by itself. A value is 0 if
// it is OFF, and both are 0 with IMGSCHED(MANUAL).
type ImageSchedule struct {
	Minutes   int64 `json:"minutes"`   // IMGINTVL
	Megabytes int64 `json:"megabytes"` // IMGLOGLN
}

// ReadImageSchedule returns nil if the queue manager does not show its schedule, as before
// IBM MQ 9.0.2 or while it is not running.
func ReadImageSchedule(ctx context.Context, querier mq.Querier, queueManager string) *ImageSchedule {
	reply, err := querier.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: queueManager, Text: queries.Images})
	if err != nil {
		return nil
	}
	response, err := mqsc.ParseResponse(reply.Body)
	if err != nil || len(response.Objects) != 1 {
		return nil
	}
	var s ImageSchedule
	if o := response.Objects[0]; Attribute(o, "IMGSCHED") == "AUTO" {
		s.Minutes, _ = strconv.ParseInt(Attribute(o, "IMGINTVL"), 10, 64)
		s.Megabytes, _ = strconv.ParseInt(Attribute(o, "IMGLOGLN"), 10, 64)
	}
	return &s
}
