package collector

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Options configures a collector script. The values are embedded in the script, so they
// are restricted to characters that cannot end a string literal.
type Options struct {
	// QueueManager is the case-sensitive queue manager name. It is required on IBM i and
	// Multiplatforms. On z/OS it is the group member that the job connects to, and empty
	// means any member on the job's system.
	QueueManager string
	// Library is the IBM i queue manager library, as in mqs.ini. The default is QM
	// followed by the queue manager's name, which works only for a valid CL name of at
	// most eight characters.
	Library string
	// Zone is the system's time zone, as Area/City. If it is empty, the transcript has no
	// ZONE line and times in a repeated daylight saving hour are ambiguous. It is
	// required on z/OS.
	Zone string
	// Output is the absolute path of the file to write, which must not exist. The default
	// is mqhk-NAME.mqt, in /home/USER on IBM i and in the working directory on
	// Multiplatforms. On z/OS it is required and names a z/OS UNIX file.
	Output string
	// DataRoot is the directory that contains mqs.ini on Multiplatforms. The default is
	// /var/mqm.
	DataRoot string
	// MQSC makes Script return only the MQSC commands, as input for runmqsc, instead of a
	// shell script (Multiplatforms).
	MQSC bool
	// Group describes the queue-sharing group to query (z/OS).
	Group Group
}

// UnsupportedError reports that there is no script for a platform.
type UnsupportedError struct {
	Platform  mq.Platform
	Supported []mq.Platform
}

func (e *UnsupportedError) Error() string {
	names := make([]string, len(e.Supported))
	for i, p := range e.Supported {
		names[i] = string(p)
	}
	return fmt.Sprintf("no collector for %s; supported platforms: %s", e.Platform, strings.Join(names, ", "))
}

// Supported returns the platforms that [Script] supports.
func Supported() []mq.Platform {
	return []mq.Platform{mq.IBMi, mq.Multiplatforms, mq.ZOS}
}

// Script returns the collector script for a platform, or an [UnsupportedError] if there
// is none. The error for an invalid option names the option.
func Script(platform mq.Platform, options Options) (string, error) {
	var generate func(Options) (string, error)
	var err error
	switch platform {
	case mq.IBMi:
		generate = ibmiScript
		options, err = options.forIBMi()
	case mq.Multiplatforms:
		generate = multiplatformsScript
		options, err = options.forMultiplatforms()
	case mq.ZOS:
		generate = zosJobs
		options, err = options.forZOS()
	default:
		return "", &UnsupportedError{Platform: platform, Supported: Supported()}
	}
	if err != nil {
		return "", fmt.Errorf("collector for %s: %w", platform, err)
	}
	return generate(options)
}

var (
	// managerNamePattern matches an MQ object name (IBM Docs "Rules for naming IBM MQ
	// objects").
	managerNamePattern = lazyregexp.New(`^[A-Za-z0-9._/%]{1,48}$`)
	// libraryNamePattern matches a simple name in IBM i's control language (CL). It also
	// allows the period that CRTMQM puts in some library names, such as QMSATURN.Q.
	libraryNamePattern = lazyregexp.New(`^[A-Z$#@][A-Z0-9$#@_.]{0,9}$`)
	// autoLibraryPattern matches the queue manager names for which CRTMQM MQMLIB(*AUTO)
	// forms the library name by simply prefixing QM.
	autoLibraryPattern = lazyregexp.New(`^[A-Z0-9]{1,8}$`)
	// outputPathPattern matches an absolute path without SQL or shell metacharacters. The
	// length is checked separately, because compiling a large repeat count would slow
	// down every start of mqhk.
	outputPathPattern = lazyregexp.New(`^/[A-Za-z0-9._/-]+$`)
)

// validateCommon checks the options shared by IBM i and Multiplatforms.
func (o Options) validateCommon() error {
	switch {
	case !managerNamePattern.MatchString(o.QueueManager):
		return fmt.Errorf("invalid queue manager name %q: must be 1 to 48 of A-Z a-z 0-9 . _ / %%", o.QueueManager)
	case o.Group.Name != "":
		return errors.New("a queue-sharing group is only valid on z/OS")
	case o.Zone == "":
		return nil
	}
	return validateZone(o.Zone)
}

func validateZone(zone string) error {
	if _, err := time.LoadLocation(zone); err != nil || zone == "Local" || len(zone) > maxZoneLength {
		return fmt.Errorf("invalid zone %q: must be Area/City", zone)
	}
	return nil
}

// maxZoneLength exceeds every real zone name and fits on a line of a z/OS job (JCL).
const maxZoneLength = 48

// forIBMi validates the options for IBM i and fills in defaults.
func (o Options) forIBMi() (Options, error) {
	if err := o.validateCommon(); err != nil {
		return o, err
	}
	if o.MQSC || o.DataRoot != "" {
		return o, errors.New("the data root and MQSC options are only valid on multiplatforms")
	}
	if o.Library == "" {
		if !autoLibraryPattern.MatchString(o.QueueManager) {
			return o, fmt.Errorf("cannot derive the library of %s from its name: look it up in /QIBM/UserData/mqm/mqs.ini", o.QueueManager)
		}
		o.Library = "QM" + o.QueueManager
	}
	if !libraryNamePattern.MatchString(o.Library) {
		return o, fmt.Errorf("library %q is not a valid CL name", o.Library)
	}
	if o.Output != "" && (!outputPathPattern.MatchString(o.Output) || len(o.Output) > 256) {
		return o, fmt.Errorf("output %q is not an absolute path of 2 to 256 letters, digits and . _ - /", o.Output)
	}
	return o, nil
}

// defaultFileName returns the output file name to use if Output is empty.
func (o Options) defaultFileName() string {
	return "mqhk-" + strings.NewReplacer("/", "-", "%", "-").Replace(o.QueueManager) + ".mqt"
}

// pathSQL returns an SQL expression for the output path on IBM i. The default is in the
// user's home directory, because in a world-writable directory another user could create
// the file first.
func (o Options) pathSQL() string {
	const indent = 4
	if o.Output != "" {
		return sqlLiteral(indent, o.Output)
	}
	return "'/home/' CONCAT RTRIM(SESSION_USER)\n    CONCAT " + sqlLiteral(indent, "/"+o.defaultFileName())
}

// displayPath returns the output path as shown in the instructions.
func (o Options) displayPath() string {
	if o.Output != "" {
		return o.Output
	}
	return "/home/YOU/" + o.defaultFileName()
}
