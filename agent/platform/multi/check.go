package multi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// The queries that a plan sends, and the default paths. Each query must have the same
// text as in core/observe/multi, so that a recorded transcript can answer it.
const (
	queryStatus      = "DISPLAY QMSTATUS ALL"
	queryLogStatus   = "DISPLAY QMSTATUS LOG"
	queryConnections = "DISPLAY CONN(*) ALL"
	queryQueueStatus = "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL"
	queryQueues      = "DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE"

	defaultMQSIni  = "/var/mqm/mqs.ini"
	defaultDataDir = "/var/mqm/qmgrs/"
	defaultLogDir  = "/var/mqm/log/"
)

// statusRunning is the only STATUS of DISPLAY QMSTATUS that permits work on the log. Any
// other value, even a translation of this one, counts as not running.
const statusRunning = "RUNNING"

// Values for the argument optional of [platform.Checklist.Add].
const (
	mandatory = false
	optional  = true
)

// checker runs the preflight checks of one queue manager. The checks of permissions are in
// check_permissions.go.
type checker struct {
	platform.Checklist
	ctx     context.Context
	name    string
	querier mq.Querier

	user                   identity    // that runs the commands
	status                 mqsc.Object // from DISPLAY QMSTATUS
	dataDir, dataDirSource string
	logSettings            mqini.LogSettings // from qm.ini
	logDir                 string            // the directory of the extents
	extents                []dirEntry
	logDirEntry            dirEntry // logDir as listed in its parent; zero if it is not listed
	hasControlFile         bool

	// Why the data above could not be read.
	userErr, statusErr, dataDirErr, qmIniErr, logDirErr, parentErr error
}

// Preflight checks the queries of a plan, the file permissions and the MQ authorities.
func (Driver) Preflight(ctx context.Context, querier mq.Querier, target mq.Target, needs platform.Needs) []platform.CheckResult {
	c := &checker{Checklist: platform.Checklist{Needs: needs}, ctx: ctx, name: target.Name, querier: querier}
	c.gather()
	const plan, images = platform.ForPlan, platform.ForImages
	errorLogs := mq.JoinPath(c.dataDir, "errors")
	c.Add("user "+c.user.name, optional, c.checkUser, plan)
	c.Add("queue manager status", mandatory, viaMQSC(func() platform.CheckResult { return resultOf(c.statusErr, c.displayGrants()...) }), plan)
	c.Add("queue manager is running on this host", mandatory, c.checkRunning, plan)
	c.Add("recovery points", mandatory, viaMQSC(c.checkRecoveryPoints), plan)
	c.Add("data directory from mqs.ini or dspmqinf", optional, c.checkDataDir, plan)
	c.Add("qm.ini "+mq.JoinPath(c.dataDir, "qm.ini"), mandatory, func() platform.CheckResult { return c.fileResult(c.qmIniErr) }, plan)
	c.Add("log type", mandatory, viaMQSC(c.checkLogType), plan)
	c.Add("log directory "+c.logDir, mandatory, c.checkLogDir, plan)
	c.Add("log control file "+logControlFile, mandatory, c.checkControlFile, plan)
	c.Add("error log "+errorLogs, optional, c.queryCheck(mq.File, mq.JoinPath(errorLogs, "AMQERR01.LOG")), plan)
	c.Add("free space in the log file system", optional, c.queryCheck(mq.Space, c.logDir), plan)
	c.Add("units of work that hold the restart point", optional, c.queryCheck(mq.MQSC, queryConnections), plan)
	c.Add("queues that hold the media recovery point", optional, c.queryCheck(mq.MQSC, queryQueueStatus), plan)
	c.Add("queue depths", mandatory, c.queryCheck(mq.MQSC, queryQueueStatus), images)
	c.Add("maximum message lengths", optional, c.queryCheck(mq.MQSC, queryQueues), images)
	c.Add("free space in the log file system for media images", mandatory, c.queryCheck(mq.Space, c.logDir), images)
	c.checkPermissions()
	return c.Results
}

func (c *checker) query(language mq.Language, text string) ([]byte, error) {
	response, err := c.querier.Query(c.ctx, mq.Query{Language: language, QueueManager: c.name, Text: text})
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

// gather collects the data that several checks share.
func (c *checker) gather() {
	var body []byte
	body, c.userErr = c.query(mq.CTL, "id")
	if c.user = parseIdentity(string(body)); !c.user.isKnown && c.userErr == nil {
		c.userErr = errors.New("the user is unknown: " + mq.FirstLine(body))
	}
	c.status, c.statusErr = c.readStatus()
	c.findDataDir()
	body, c.qmIniErr = c.query(mq.File, mq.JoinPath(c.dataDir, "qm.ini"))
	c.logSettings = mqini.Log(mqini.Parse(body))
	switch path, _ := c.status.Get("LOGPATH"); {
	case path != "":
		c.logDir = strings.TrimRight(path, `/\`)
	case c.logSettings.Path.Known():
		c.logDir = mqini.ActiveDir(c.logSettings.Path.Value)
	default:
		c.logDir = defaultLogDir + mqini.MangledName(c.name) + "/active"
	}
	body, c.logDirErr = c.query(mq.LogDir, c.logDir)
	c.extents, c.hasControlFile = parseExtents(body)
	parent, name := mq.SplitPath(c.logDir)
	body, c.parentErr = c.query(mq.LogDir, parent)
	for _, f := range parseListing(body) {
		c.hasControlFile = c.hasControlFile || f.name == logControlFile
		if f.name == name {
			c.logDirEntry = f
		}
	}
}

// readStatus queries DISPLAY QMSTATUS ALL, and falls back to DISPLAY QMSTATUS LOG.
func (c *checker) readStatus() (mqsc.Object, error) {
	body, err := c.query(mq.MQSC, queryStatus)
	if err != nil {
		if body, _ = c.query(mq.MQSC, queryLogStatus); body == nil {
			return mqsc.Object{}, err
		}
	}
	response, err := mqsc.ParseResponse(body)
	if err != nil || len(response.Objects) != 1 || otherQueueManager(response, c.name) != "" {
		return mqsc.Object{}, cmp.Or(err, errors.New("the response does not describe exactly this queue manager: "+mq.FirstLine(body)))
	}
	return response.Objects[0], nil
}

// findDataDir reads the data directory from mqs.ini or dspmqinf, or assumes the default.
func (c *checker) findDataDir() {
	c.dataDirSource = defaultMQSIni
	body, err := c.query(mq.File, c.dataDirSource)
	if err != nil {
		c.dataDirSource = "dspmqinf " + c.name
		body, _ = c.query(mq.CTL, c.dataDirSource)
	}
	if c.dataDir, c.dataDirErr = parseDataDir(body, c.name); c.dataDirErr != nil {
		c.dataDir, c.dataDirErr = defaultDataDir+mqini.MangledName(c.name), cmp.Or(err, c.dataDirErr)
	}
}

// resultOf returns the result of a query. It has the grants if an authority is missing.
func resultOf(err error, grants ...string) platform.CheckResult {
	if err == nil {
		return platform.Yes.Result("")
	}
	switch cause, detail := classifyFailure(err); cause {
	case causeDenied:
		return platform.No.Result(detail, grants...)
	case causeNotFound:
		return platform.No.Result(detail)
	default:
		return platform.Unknown.Result(detail)
	}
}

// fileResult is like resultOf, for a query that members of the group mqm may send.
func (c *checker) fileResult(err error) platform.CheckResult {
	return resultOf(err, c.joinGroupGrants(adminGroup)...)
}

// undecided returns the result of a check that depends on a failed query.
func undecided(err error) platform.CheckResult { return platform.Unknown.Result(resultOf(err).Detail) }

// viaMQSC marks the result of a check that a connection without access to the host can pass.
func viaMQSC(check func() platform.CheckResult) func() platform.CheckResult {
	return func() platform.CheckResult {
		result := check()
		result.MQSC = true
		return result
	}
}

// queryCheck returns a check that a query succeeds.
func (c *checker) queryCheck(language mq.Language, text string) func() platform.CheckResult {
	return func() platform.CheckResult {
		_, err := c.query(language, text)
		if language != mq.MQSC {
			return c.fileResult(err)
		}
		result := resultOf(err, c.displayGrants()...)
		result.MQSC = true
		return result
	}
}

// displayGrants returns the commands that let a user outside mqm query the queue manager
// (IBM Documentation, "Granting access to resources on a queue manager").
func (c *checker) displayGrants() []string {
	return []string{
		shellLine("setmqaut", "-m", c.name, "-t", "qmgr", "-g", c.user.privateGroup(), "+connect", "+inq", "+dsp"),
		shellLine("setmqaut", "-m", c.name, "-n", "**", "-t", "queue", "-g", c.user.privateGroup(), "+dsp"),
	}
}

func (c *checker) checkUser() platform.CheckResult {
	if c.userErr != nil {
		return undecided(c.userErr)
	}
	return platform.Yes.Result("")
}

func (c *checker) dspmq() ([]byte, error) { return c.query(mq.CTL, "dspmq -m "+c.name+" -o status -x") }

// checkRunning uses DISPLAY QMSTATUS, or else dspmq.
func (c *checker) checkRunning() platform.CheckResult {
	state, ok := c.status.Get("STATUS")
	if !ok {
		body, err := c.dspmq()
		if err != nil {
			return undecided(err)
		}
		response, err := mqsc.ParseResponse(body)
		if err != nil || len(response.Objects) == 0 {
			return platform.Unknown.Result(mq.FirstLine(body))
		}
		i := slices.IndexFunc(response.Objects, func(o mqsc.Object) bool { return observe.Attribute(o, "QMNAME") == c.name })
		if i < 0 {
			return platform.No.Result("dspmq does not list the queue manager")
		}
		state = observe.Attribute(response.Objects[i], "STATUS")
	}
	if !strings.EqualFold(state, statusRunning) {
		return platform.No.Result("STATUS(" + state + ")")
	}
	return platform.Yes.Result("STATUS(" + state + ")")
}

// checkRecoveryPoints checks that the status names the oldest extents needed for restart
// (RECLOG) and for media recovery (MEDIALOG).
func (c *checker) checkRecoveryPoints() platform.CheckResult {
	kind, _, _ := c.logType()
	switch restart, media := observe.Attribute(c.status, "RECLOG"), observe.Attribute(c.status, "MEDIALOG"); {
	case kind == mqini.Circular:
		return platform.Yes.Result("a circular log has none")
	case c.statusErr != nil:
		return platform.Unknown.Result("the queue manager status is not available")
	case restart == "" || media == "":
		return platform.No.Result(fmt.Sprintf("RECLOG(%s) MEDIALOG(%s): without both, deletion is blocked unless the task trusts the error log", restart, media))
	}
	return platform.Yes.Result("")
}

func (c *checker) checkDataDir() platform.CheckResult {
	if c.dataDirErr == nil {
		return platform.Yes.Result(c.dataDirSource)
	}
	result := c.fileResult(c.dataDirErr)
	result.Detail += "; assuming " + c.dataDir
	return result
}

func (c *checker) checkLogType() platform.CheckResult {
	switch kind, management, problem := c.logType(); {
	case problem != "" && c.qmIniErr != nil:
		return platform.Unknown.Result(problem)
	case problem != "":
		return platform.No.Result(problem)
	case kind == mqini.Linear:
		return platform.CheckResult{Verdict: platform.Yes, Description: "LINEAR, LogManagement=" + string(management)}
	default:
		return platform.CheckResult{Verdict: platform.Yes, Description: string(kind)}
	}
}

func (c *checker) checkLogDir() platform.CheckResult {
	switch {
	case c.logDirErr != nil:
		return c.fileResult(c.logDirErr)
	case len(c.extents) == 0:
		return platform.No.Result("the directory contains no log extents")
	}
	return platform.CheckResult{Verdict: platform.Yes, LogDir: c.logDir}
}

// checkControlFile looks in the log directory and its parent; the place depends on the MQ version.
func (c *checker) checkControlFile() platform.CheckResult {
	switch {
	case c.hasControlFile:
		return platform.Yes.Result("")
	case c.parentErr != nil:
		return c.fileResult(c.parentErr)
	}
	return platform.No.Result("it is in neither the log directory nor its parent")
}

// logType returns the log type and the LogManagement setting, or the reason why they are
// unknown.
func (c *checker) logType() (_ mqini.LogType, _ mqini.LogManagement, problem string) {
	reported, _ := c.status.Get("LOGTYPE")
	kind, management := mqini.LogType(strings.ToUpper(strings.TrimSpace(reported))), c.logSettings.Management.Value
	switch configured := c.logSettings.Type; {
	case kind == "" && !configured.Known():
		return "", "", "neither LOGTYPE nor LogType in qm.ini is available"
	case kind == "":
		kind = configured.Value
	case configured.Known() && configured.Value != kind:
		return "", "", "the queue manager reports " + string(kind) + " but qm.ini has " + string(configured.Value)
	}
	switch {
	case kind == mqini.Circular || kind == mqini.Replicated:
		return kind, management, ""
	case kind != mqini.Linear:
		return "", "", string(kind) + " is not a known log type"
	case c.qmIniErr != nil:
		return kind, "", "the log is LINEAR, but LogManagement is unknown without qm.ini"
	case c.logSettings.Management.State == mqini.Unclear:
		return kind, "", "LogManagement in qm.ini is ambiguous"
	case management == "":
		management = mqini.Manual // the default
	}
	return kind, management, ""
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
