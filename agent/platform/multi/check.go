package multi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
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

// Values for the isOptional argument of checker.add.
const (
	mandatory = false
	optional  = true
)

// checker runs the preflight checks of one queue manager ("mqhk target check"). This file
// gathers the data that the checks share; the checks are in check_queries.go and
// check_permissions.go.
type checker struct {
	ctx     context.Context
	target  mq.Target
	querier mq.Querier
	needs   platform.Needs // what the operator wants to use mqhk for; selects the checks

	results []platform.CheckResult
	cache   map[mq.Query]cachedResponse

	user           identity    // the user that runs the commands, according to id(1)
	status         mqsc.Object // from DISPLAY QMSTATUS; empty if that failed
	dataDir        string
	logSettings    mqini.LogSettings // from qm.ini
	hasQMIni       bool              // qm.ini could be read
	logDir         string            // the directory of the extents
	extents        []dirEntry        // the log extents (Snnnnnnn.LOG) in logDir
	logDirEntry    dirEntry          // logDir as listed in its parent
	hasControlFile bool              // the log control file, amqhlctl.lfh, was found
}

type cachedResponse struct {
	body []byte
	err  error
}

// query sends a query and appends its text to result.Queries. Responses are cached, so
// each distinct query is sent only once.
func (c *checker) query(result *platform.CheckResult, language mq.Language, text string) ([]byte, error) {
	q := mq.Query{Language: language, QueueManager: c.target.Name, Text: text}
	result.Queries = append(result.Queries, q.String())
	if cached, ok := c.cache[q]; ok {
		return cached.body, cached.err
	}
	response, err := c.querier.Query(c.ctx, q)
	c.cache[q] = cachedResponse{response.Body, err}
	return response.Body, err
}

// citeQuery adds a query to result.Queries, as evidence for the verdict. It is for
// queries that gather has already sent; their responses are cached, so nothing is sent
// again.
func (c *checker) citeQuery(result *platform.CheckResult, language mq.Language, text string) {
	_, _ = c.query(result, language, text)
}

// citeLogTypeQueries is like citeQuery, for the two sources of the log type: the queue
// manager status and qm.ini.
func (c *checker) citeLogTypeQueries(result *platform.CheckResult) {
	_, _ = c.readStatus(result)
	c.citeQuery(result, mq.File, c.qmIniPath())
}

// add runs check and appends its result. operations lists the operations of mqhk that
// depend on the check, such as planning or deleting; if c.needs selects none of them, the
// check is skipped. isOptional means that mqhk can work although the check fails.
func (c *checker) add(description string, isOptional bool, operations []platform.Use, check func(*platform.CheckResult)) {
	result := platform.CheckResult{Description: description, Uses: c.needs.Filter(operations...), Optional: isOptional, Verdict: platform.Unknown}
	if len(result.Uses) == 0 {
		return
	}
	check(&result)
	c.results = append(c.results, result)
}

// gather collects the data that several checks share.
func (c *checker) gather() {
	// No result lists these queries yet. Each check later lists those that it relies on.
	var discard platform.CheckResult
	if body, err := c.query(&discard, mq.CTL, "id"); err == nil {
		c.user = parseIdentity(string(body))
	}
	c.status, _ = c.readStatus(&discard)
	c.dataDir, _, _ = c.findDataDir(&discard)
	if body, err := c.query(&discard, mq.File, c.qmIniPath()); err == nil {
		c.logSettings, c.hasQMIni = mqini.Log(mqini.Parse(body)), true
	}
	c.logDir = c.findLogDir()
	if body, err := c.query(&discard, mq.LogDir, c.logDir); err == nil {
		c.extents, c.hasControlFile = parseExtents(body)
	}
	if body, err := c.query(&discard, mq.LogDir, parentDir(c.logDir)); err == nil {
		for _, f := range parseListing(body) {
			c.hasControlFile = c.hasControlFile || f.name == logControlFile
			if _, name := mq.SplitPath(c.logDir); f.name == name {
				c.logDirEntry = f
			}
		}
	}
}

// readStatus queries DISPLAY QMSTATUS ALL, and falls back to DISPLAY QMSTATUS LOG.
func (c *checker) readStatus(result *platform.CheckResult) (mqsc.Object, error) {
	var firstErr error
	for _, text := range []string{queryStatus, queryLogStatus} {
		body, err := c.query(result, mq.MQSC, text)
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		response, err := mqsc.ParseResponse(body)
		switch {
		case err != nil:
			return mqsc.Object{}, err
		case len(response.Objects) != 1:
			return mqsc.Object{}, errors.New("the response does not describe exactly one queue manager: " + platform.FirstLine(body))
		}
		if name, ok := response.Objects[0].Get("QMNAME"); ok && name != c.target.Name {
			return mqsc.Object{}, errors.New("the response describes queue manager " + name)
		}
		return response.Objects[0], nil
	}
	return mqsc.Object{}, firstErr
}

// findDataDir returns the queue manager's data directory and the file or command that
// names it. On failure it returns the default directory along with the error.
func (c *checker) findDataDir(result *platform.CheckResult) (dataDir, origin string, findErr error) {
	for _, source := range []struct {
		language mq.Language
		text     string
	}{{mq.File, defaultMQSIni}, {mq.CTL, "dspmqinf " + c.target.Name}} {
		body, err := c.query(result, source.language, source.text)
		if err != nil {
			findErr = cmp.Or(findErr, err)
			continue
		}
		manager, err := mqini.FindManager(mqini.Parse(body), c.target.Name)
		if err != nil {
			findErr = err
			break
		}
		if dir, ok := manager.DataDir(); ok {
			return dir, source.text, nil
		}
		findErr = errors.New(source.text + " does not name the data directory")
		break
	}
	return defaultDataDir + mqini.MangledName(c.target.Name), "", findErr
}

func (c *checker) qmIniPath() string { return mq.JoinPath(c.dataDir, "qm.ini") }

// findLogDir returns the directory of the extents from LOGPATH, from qm.ini, or else the
// default.
func (c *checker) findLogDir() string {
	if path, _ := c.status.Get("LOGPATH"); path != "" {
		return strings.TrimRight(path, `/\`)
	}
	if c.logSettings.Path.Known() {
		return mqini.ActiveDir(c.logSettings.Path.Value)
	}
	return defaultLogDir + mqini.MangledName(c.target.Name) + "/active"
}

func parentDir(path string) string {
	parent, _ := mq.SplitPath(path)
	return parent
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
	case !c.hasQMIni:
		return kind, "", "the log is LINEAR, but LogManagement is unknown without qm.ini"
	case c.logSettings.Management.State == mqini.Unclear:
		return kind, "", "LogManagement in qm.ini is ambiguous"
	case management == "":
		management = mqini.Manual // the default
	}
	return kind, management, ""
}

// mayNeedDelete reports whether mqhk may have to delete extents itself.
func (c *checker) mayNeedDelete() bool {
	kind, management, problem := c.logType()
	return problem != "" || kind == mqini.Linear && management == mqini.Manual
}

// isArchiveManaged reports whether the queue manager waits for SET LOG ARCHIVED.
func (c *checker) isArchiveManaged() bool {
	kind, management, problem := c.logType()
	return problem == "" && kind == mqini.Linear && management == mqini.Archive
}

func (c *checker) dspmqCommand() string { return "dspmq -m " + c.target.Name + " -o status -x" }

// checkRunning checks that the queue manager is running on this host. It uses DISPLAY
// QMSTATUS, or else dspmq.
func (c *checker) checkRunning(result *platform.CheckResult) {
	body, err := c.query(result, mq.CTL, c.dspmqCommand())
	state, ok := c.status.Get("STATUS")
	if ok {
		result.Verdict = verdictOf(state == statusRunning)
		result.Detail = "STATUS(" + state + ")"
		return
	}
	if err != nil {
		_, result.Detail = classifyFailure(err)
		return
	}
	response, err := mqsc.ParseResponse(body)
	if err != nil || len(response.Objects) == 0 {
		result.Detail = platform.FirstLine(body)
		return
	}
	i := slices.IndexFunc(response.Objects, func(o mqsc.Object) bool { name, _ := o.Get("QMNAME"); return name == c.target.Name })
	if i < 0 {
		result.Verdict, result.Detail = platform.No, "dspmq does not list the queue manager"
		return
	}
	state, _ = response.Objects[i].Get("STATUS")
	result.Verdict, result.Detail = verdictOf(state == "Running"), "STATUS("+state+")"
}

func verdictOf(ok bool) platform.Verdict {
	if ok {
		return platform.Yes
	}
	return platform.No
}
