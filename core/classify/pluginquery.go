package classify

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// pluginFileName matches the names of MQ's configuration files, error logs and FDC files,
// and of mqhk's own record. MQ's other files contain keys, passwords or messages.
var pluginFileName = lazyregexp.New(
	`(?i)^((mqs|qm|qmstatus|mqclient|mqinst|mqat)\.ini|AMQERR[0-9]+\.(LOG|json)|AMQ[0-9]+\.[0-9]+\.FDC|mqhk\.json)$`)

// CheckPluginQuery returns an error unless a plugin may send the query: it must be a
// [Display], and may read only MQ's configuration and diagnostic files.
func CheckPluginQuery(query mq.Query) error {
	class, verb, err := Classify(query.Language, query.Text)
	// Sites choose their directories, so only the last element, which ".." cannot change,
	// tells what a file is.
	name := query.Text[strings.LastIndexAny(query.Text, `/\`)+1:]
	switch {
	case err != nil:
		return err
	case class != Display:
		return fmt.Errorf("a %s command is not allowed as a query", class)
	case query.Language == mq.File && !pluginFileName.MatchString(name):
		return fmt.Errorf("a plugin may read only MQ's .ini files, error logs and FDC files, not %q", name)
	case verb == "DSPF", query.Language == mq.SQL && strings.Contains(string(verb), ".IFS_"):
		return fmt.Errorf("%s can read or list any file; use a FILE or LOGDIR query", verb)
	}
	return nil
}
