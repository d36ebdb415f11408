package multi

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// checkQueries runs the preflight checks of the queries that planning and recording media
// images rely on. A check that fails for lack of authority suggests grants: commands that
// give the user that authority.
//
// Each check fills in a result whose verdict starts as Unknown. Fields such as c.user,
// c.status and c.extents were parsed earlier, by [checker.gather]. A check that reads
// them still calls c.query, to list the query in its result and to learn whether it
// failed. The response then comes from a cache.
func (c *checker) checkQueries() {
	forPlan := []platform.Use{platform.ForPlan}
	c.add(strings.TrimSuffix("user "+c.user.name, " "), optional, forPlan, c.checkUser)
	c.add("queue manager status", mandatory, forPlan, c.checkStatus)
	c.add("queue manager is running on this host", mandatory, forPlan, c.checkRunning)
	c.add("recovery points", mandatory, forPlan, c.checkRecoveryPoints)
	c.add("data directory from mqs.ini or dspmqinf", optional, forPlan, c.checkDataDir)
	c.add("qm.ini "+c.qmIniPath(), mandatory, forPlan, func(result *platform.CheckResult) { c.checkReadFile(result, c.qmIniPath()) })
	c.add("log type", mandatory, forPlan, c.checkLogType)
	c.add("log directory "+c.logDir, mandatory, forPlan, c.checkLogDir)
	c.add("log control file "+logControlFile, mandatory, forPlan, c.checkControlFile)
	errorLogs := mq.JoinPath(c.dataDir, "errors")
	c.add("error log "+errorLogs, optional, forPlan, func(result *platform.CheckResult) { c.checkReadFile(result, mq.JoinPath(errorLogs, "AMQERR01.LOG")) })
	c.add("free space in the log file system", optional, forPlan, c.queryCheck(mq.Space, c.logDir))
	c.add("units of work that hold the restart point", optional, forPlan, c.queryCheck(mq.MQSC, queryConnections))
	c.add("queues that hold the media recovery point", optional, forPlan, c.queryCheck(mq.MQSC, queryQueueStatus))
	forImages := []platform.Use{platform.ForImages}
	c.add("queue depths", mandatory, forImages, c.queryCheck(mq.MQSC, queryQueueStatus))
	c.add("maximum message lengths", optional, forImages, c.queryCheck(mq.MQSC, queryQueues))
	c.add("free space in the log file system for media images", mandatory, forImages, c.queryCheck(mq.Space, c.logDir))
}

func (c *checker) checkUser(result *platform.CheckResult) {
	body, err := c.query(result, mq.CTL, "id")
	switch {
	case err != nil:
		_, result.Detail = classifyFailure(err)
	case !c.user.isKnown:
		result.Detail = "the user is unknown: " + platform.FirstLine(body)
	default:
		result.Verdict = platform.Yes
	}
}

func (c *checker) checkStatus(result *platform.CheckResult) {
	if _, err := c.readStatus(result); err != nil {
		c.recordFailure(result, err, c.displayGrants)
		return
	}
	result.Verdict = platform.Yes
}

// displayGrants returns the commands that let a user outside mqm query the queue manager
// (IBM Documentation, "Granting access to resources on a queue manager").
func (c *checker) displayGrants() []string {
	return []string{
		shellLine("setmqaut", "-m", c.target.Name, "-t", "qmgr", "-g", c.user.privateGroup(), "+connect", "+inq", "+dsp"),
		shellLine("setmqaut", "-m", c.target.Name, "-n", "**", "-t", "queue", "-g", c.user.privateGroup(), "+dsp"),
	}
}

// recordFailure records a failed query in result. If the query failed for lack of
// authority and grants is not nil, it adds the commands that grants returns.
func (c *checker) recordFailure(result *platform.CheckResult, err error, grants func() []string) {
	var cause failureCause
	cause, result.Detail = classifyFailure(err)
	if cause != causeUnknown {
		result.Verdict = platform.No
	}
	if cause == causeDenied && grants != nil {
		result.Grant = grants()
	}
}

// queryCheck returns a check that a query succeeds.
func (c *checker) queryCheck(language mq.Language, text string) func(*platform.CheckResult) {
	return func(result *platform.CheckResult) {
		grants := c.displayGrants
		if language != mq.MQSC {
			grants = c.joinAdminGroupGrants
		}
		if _, err := c.query(result, language, text); err != nil {
			c.recordFailure(result, err, grants)
			return
		}
		result.Verdict = platform.Yes
	}
}

// checkRecoveryPoints checks that the status names the oldest extents needed for restart
// (RECLOG) and for media recovery (MEDIALOG). A circular log has neither.
func (c *checker) checkRecoveryPoints(result *platform.CheckResult) {
	_, err := c.readStatus(result)
	kind, _, _ := c.logType()
	restart, _ := c.status.Get("RECLOG")
	media, _ := c.status.Get("MEDIALOG")
	switch {
	case kind == mqini.Circular:
		result.Verdict, result.Detail = platform.Yes, "a circular log has none"
	case err != nil:
		result.Detail = "the queue manager status is not available"
	case restart == "" || media == "":
		result.Verdict = platform.No
		result.Detail = fmt.Sprintf("RECLOG(%s) MEDIALOG(%s): without both, deletion is blocked unless the task trusts the error log", restart, media)
	default:
		result.Verdict = platform.Yes
	}
}

func (c *checker) checkDataDir(result *platform.CheckResult) {
	_, origin, err := c.findDataDir(result)
	switch {
	case err == nil:
		result.Verdict, result.Detail = platform.Yes, origin
	default:
		c.recordFailure(result, err, c.joinAdminGroupGrants)
		result.Detail += "; assuming " + c.dataDir
	}
}

func (c *checker) checkReadFile(result *platform.CheckResult, path string) {
	if _, err := c.query(result, mq.File, path); err != nil {
		c.recordFailure(result, err, c.joinAdminGroupGrants)
		return
	}
	result.Verdict = platform.Yes
}

func (c *checker) checkLogType(result *platform.CheckResult) {
	c.citeLogTypeQueries(result)
	kind, management, problem := c.logType()
	result.Detail = problem
	switch {
	case problem != "" && !c.hasQMIni:
		result.Verdict = platform.Unknown
	case problem != "":
		result.Verdict = platform.No
	default:
		result.Verdict = platform.Yes
		result.Description += " " + string(kind)
		if kind == mqini.Linear {
			result.Description += ", LogManagement=" + string(management)
		}
	}
}

func (c *checker) checkLogDir(result *platform.CheckResult) {
	_, err := c.query(result, mq.LogDir, c.logDir)
	switch {
	case err != nil:
		c.recordFailure(result, err, c.joinAdminGroupGrants)
	case len(c.extents) == 0:
		result.Verdict, result.Detail = platform.No, "the directory contains no log extents"
	default:
		result.Verdict, result.LogDir = platform.Yes, c.logDir
	}
}

// checkControlFile looks for the log control file. Depending on the MQ version it is in
// the log directory or in its parent.
func (c *checker) checkControlFile(result *platform.CheckResult) {
	_, err := c.query(result, mq.LogDir, parentDir(c.logDir))
	switch {
	case c.hasControlFile:
		result.Verdict = platform.Yes
	case err != nil:
		c.recordFailure(result, err, c.joinAdminGroupGrants)
	default:
		result.Verdict, result.Detail = platform.No, "it is in neither the log directory nor its parent"
	}
}

// failureCause is the reason why a query failed.
type failureCause int

const (
	causeUnknown failureCause = iota
	causeDenied
	causeNotFound
)

// causeByMessageID lists the messages that explain a failure. See docs/evidence.md for
// which are confirmed by published output.
var causeByMessageID = map[string]failureCause{
	"AMQ7077": causeDenied,   // not authorized to perform the requested operation
	"AMQ8135": causeDenied,   // not authorized
	"AMQ8118": causeNotFound, // the queue manager does not exist
	"AMQ8146": causeNotFound, // the queue manager is not available
	"AMQ7048": causeNotFound, // the queue manager name is not valid or not known
}

var (
	messageIDPattern     = lazyregexp.New(`\bAMQ[0-9]{4}`)
	notAuthorizedPattern = lazyregexp.New(`\b2035\b`) // MQRC_NOT_AUTHORIZED
	deniedPattern        = lazyregexp.New(`(?i)permission denied|not permitted|access is denied`)
	notFoundPattern      = lazyregexp.New(`(?i)no such file|no such command|not found in|command not found|: not found|cannot find the`)
)

// classifyFailure returns the cause of a failed query and the line that explains it, or
// else the first line.
func classifyFailure(err error) (failureCause, string) {
	var queryErr *mq.QueryError
	var exitErr *connect.ExitError
	var output []byte
	switch {
	case errors.As(err, &queryErr):
		output = queryErr.Body
	case errors.As(err, &exitErr):
		output = exitErr.Output
	case errors.Is(err, fs.ErrPermission):
		return causeDenied, err.Error()
	case errors.Is(err, fs.ErrNotExist):
		return causeNotFound, err.Error()
	}
	for line := range strings.Lines(string(output)) {
		line = strings.TrimSpace(line)
		for _, id := range messageIDPattern.FindAllString(line, -1) {
			if cause, ok := causeByMessageID[id]; ok {
				return cause, line
			}
		}
		switch {
		case deniedPattern.MatchString(line), notAuthorizedPattern.MatchString(line):
			return causeDenied, line
		case notFoundPattern.MatchString(line):
			return causeNotFound, line
		}
	}
	return causeUnknown, platform.FailureText(err)
}
