package connect

import (
	"errors"
	"io"
	"path"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// DefaultDataRoot is MQ's data directory on Linux and AIX.
const DefaultDataRoot = "/var/mqm"

// The environment variables that relocate MQ's data directory and mqs.ini.
const (
	EnvDataRoot = "MQ_OVERRIDE_DATA_PATH"
	EnvMQSIni   = "AMQ_MQS_INI_LOCATION"
)

// DataVariables returns the variables, as NAME=VALUE, that make MQ's commands use the same
// files as mqhk; see [Host]. On Windows, the registry decides instead.
func DataVariables(dataRoot, mqsIni string) []string {
	var variables []string
	if dataRoot != "" && path.Clean(dataRoot) != DefaultDataRoot && !mq.IsWindowsPath(dataRoot) {
		variables = append(variables, EnvDataRoot+"="+dataRoot)
	}
	if mqsIni != "" {
		variables = append(variables, EnvMQSIni+"="+mqsIni)
	}
	return variables
}

// Login is for a queue manager that requires a password of local connections. The zero
// value sends none.
type Login struct{ User, Password string }

// Validate returns an error unless the login can be given to runmqsc.
func (l Login) Validate() error {
	switch {
	case (l.User == "") != (l.Password == ""):
		return errors.New(`set both "mq_user" and "mq_password", or neither`)
	case strings.HasPrefix(l.User, "-"):
		return errors.New(`"mq_user" cannot begin with a hyphen`)
	case strings.ContainsAny(l.Password, "\r\n\x00"): // the second line would run as MQSC
		return errors.New(`"mq_password" must be one line; remove the other lines`)
	}
	return nil
}

// SecretInput is standard input that an [Executor] must neither log nor pass as an argument.
type SecretInput struct{ io.Reader }
