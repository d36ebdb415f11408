package jes

import (
	"context"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/zos"
)

// This file runs the utilities of IBM MQ.

// findGroup returns the group that has the first of the names as its own name or that of a
// member. If there is none, it returns any group.
func findGroup(e *sim.Estate, names []string) *zos.Group {
	for _, name := range names {
		if g := e.Group(name); g != nil {
			return g
		}
	}
	return e.Groups()[0]
}

// groupUtility runs CSQ5PQSG. The last name in its PARM that the estate knows is that of
// the queue-sharing group.
func (x *execution) groupUtility(ctx context.Context, s Step) (report []string, code int, err error) {
	names := strings.Split(s.Parm, ",")
	slices.Reverse(names)
	err = x.use(ctx, true, func(e *sim.Estate) (err error) {
		report, code, err = findGroup(e, names).RunCSQ5PQSG(s.Parm)
		return err
	})
	return addCarriageControl(report), code, err
}
