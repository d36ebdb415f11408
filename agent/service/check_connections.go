package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/policies"
)

// checkTarget checks one target over a read-only connection. If a connection fails, the
// checks that depend on it are omitted. logDir is empty unless the target's log is on this
// machine.
func checkTarget(ctx context.Context, conn connection, target mq.Target, needs platform.Needs) (checks []platform.CheckResult, logDir string, err error) {
	gate := connect.NewGate(connect.Plan, map[string]connect.Dialer{target.Name: conn.dialer})
	reader, err := gate.Reader(ctx, target)
	if err != nil {
		description := "connection"
		if len(conn.remote) > 0 {
			description = describeConnection(conn.remote[0])
		}
		// The gate's wrapper only adds the name of the target.
		return []platform.CheckResult{connectionResult(description, errors.Unwrap(err))}, "", ctx.Err()
	}
	defer func() { err = errors.Join(err, reader.Close()) }()
	var querier mq.Querier = reader
	for _, block := range conn.remote {
		probe, advice := probeQuery(block.Kind, target)
		_, err := reader.Query(ctx, probe)
		check := connectionResult(describeConnection(block), err)
		if errors.As(err, new(*mq.QueryError)) && !strings.Contains(check.Detail, "; ") {
			check.Detail += advice
		}
		if checks = append(checks, check); err != nil && block.Kind != zosmfKind {
			return checks, "", ctx.Err()
		} else if err != nil {
			querier = mqscOnly{reader}
		}
	}
	if conn.checkSFTP != nil {
		_, sidecarErr := operation.ReadSidecar(ctx, reader, target.ManagerName())
		checks = append(checks, connectionResult("SFTP, which copies save files and "+connect.SidecarName, cmp.Or(conn.checkSFTP(ctx), sidecarErr)))
	}
	results, err := platform.Check(ctx, drivers.For(target), target, querier, needs)
	_, isMQSCOnly := querier.(mqscOnly)
	for _, c := range results {
		logDir = cmp.Or(logDir, c.LogDir)
		if !isMQSCOnly || c.MQSC {
			checks = append(checks, c)
		}
	}
	return checks, gate.LocalLogPath(target, logDir), err
}

// probeQuery returns a query that needs what most queries over a kind of connection need,
// and advice for a failure that gives none.
func probeQuery(kind string, target mq.Target) (q mq.Query, advice string) {
	q = mq.Query{Language: mq.MQSC, QueueManager: target.ManagerName()}
	switch {
	case kind == zosmfKind: // the job succeeds even if the data set does not exist
		q.Language, q.Text = mq.IDCAMS, "LISTCAT ENTRIES('SYS1.PARMLIB')"
	case target.Group:
		q.Text = "DISPLAY GROUP"
	case target.Platform == mq.ZOS:
		q.Text = "DISPLAY SYSTEM"
	case target.Platform == mq.IBMi:
		q.Language, q.Text = mq.Space, "*SYSTEM"
	default:
		q.Language, q.Text, advice = mq.LogDir, "/usr", "; the host needs GNU coreutils (on AIX, from the AIX Toolbox)"
	}
	return q, advice
}

func connectionResult(description string, err error) platform.CheckResult {
	check := platform.CheckResult{Description: description, Uses: []platform.Use{platform.ForPlan}, Verdict: platform.Yes}
	if err != nil {
		check.Verdict, check.Detail = platform.No, platform.FailureText(err)
	}
	return check
}

// describeConnection returns the kind, address and user of a remote connection.
func describeConnection(block *policies.Connection) string {
	text := "connection " + block.Kind
	for _, part := range []struct{ setting, format string }{
		{"url", " to %v"}, {"host", " to %v"}, {"port", " port %v"}, {"jump_host", " through %v"},
		{"user", " as %v"}, {"cert_file", " with certificate %v"}, {"sudo_user", ", sudo to %v"},
	} {
		// An invalid address may hold a password, as in https://user:password@host.
		if value := block.Settings.Get(part.setting); value != nil && !userinfoPassword.MatchString(fmt.Sprint(value)) {
			text += fmt.Sprintf(part.format, value)
		}
	}
	return text
}

var userinfoPassword = lazyregexp.New(`:.*@`)

// mqscOnly sends only MQSC queries, so that the checks do not wait for a z/OSMF that has
// already failed.
type mqscOnly struct{ mq.Querier }

func (m mqscOnly) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language != mq.MQSC {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return m.Querier.Query(ctx, q)
}
