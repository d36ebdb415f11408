package metrics

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// fileInterval is how often the metrics file is replaced.
const fileInterval = time.Minute

// StartFile writes the metrics to path now, every minute, and once more when stop is
// called. The file is replaced atomically and has mode 0644. It omits the go_* and
// process_* metrics, which would collide with node_exporter's own.
//
// Only the first write returns an error; later ones are logged.
func StartFile(source Source, path string, log *slog.Logger) (stop func(), err error) {
	if filepath.Ext(path) != ".prom" {
		return nil, errors.New("node_exporter reads only files whose name ends in .prom; change the name")
	}
	registry := newRegistry(source)
	if err := prometheus.WriteToTextfile(path, registry); err != nil {
		if cause := errors.Unwrap(err); cause != nil { // the outer error names a temporary file
			err = cause
		}
		return nil, fmt.Errorf("cannot write the file: %w; name a file in an existing directory that the agent's user may write to", err)
	}
	done := make(chan struct{})
	var loop sync.WaitGroup
	loop.Go(func() {
		failing := false
		for stopped := false; !stopped; {
			select {
			case <-done:
				stopped = true
			case <-time.After(fileInterval):
			}
			err := prometheus.WriteToTextfile(path, registry)
			if err != nil && !failing {
				log.Error("cannot write the metrics file", "path", path, "err", err)
			}
			failing = err != nil
		}
	})
	return func() {
		close(done)
		loop.Wait()
	}, nil
}
