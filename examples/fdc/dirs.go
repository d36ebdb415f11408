package main

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
)

// mqsIniPath is the standard path of mqs.ini. The connection maps it to the actual
// location.
const mqsIniPath = "/var/mqm/mqs.ini"

// reportDirs returns the directories to clean, as configured in mqs.ini: the machine's
// errors and trace directories, which all queue managers share, and the queue manager's
// own errors directory. It never derives a path from the queue manager's name.
func reportDirs(ctx context.Context, querier mq.Querier, queueManager string) ([]string, error) {
	query := mq.Query{Language: mq.File, QueueManager: queueManager, Text: mqsIniPath}
	response, err := querier.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	file := mqini.Parse(response.Body)
	manager, err := mqini.FindManager(file, queueManager)
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", mqsIniPath, err)
	}
	var dirs []string
	if root := defaultPrefix(file); path.IsAbs(root) {
		dirs = append(dirs, path.Join(root, "errors"), path.Join(root, "trace"))
	}
	if dataDir, ok := manager.DataDir(); ok && path.IsAbs(dataDir) {
		dirs = append(dirs, path.Join(dataDir, "errors"))
	}
	if len(dirs) == 0 {
		return nil, fmt.Errorf("%s does not specify any report directory", mqsIniPath)
	}
	slices.Sort(dirs)
	return slices.Compact(dirs), nil
}

// defaultPrefix returns the machine's MQ data directory, or "" if mqs.ini does not
// specify exactly one.
func defaultPrefix(file mqini.File) string {
	var found []mqini.Attribute
	for _, stanza := range file.All("AllQueueManagers") {
		found = append(found, stanza.All("DefaultPrefix")...)
	}
	if len(found) != 1 {
		return ""
	}
	return found[0].Value
}
