package connect

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/fsys"
)

// ProbeCache remembers the probes of FDC files, so that each version of a file is read once. It
// has a file for each target and directory, with the lines of [observe.HeadsProbes] responses.
// Such a file may be deleted at any time, and is ignored if its checksum is wrong.
type ProbeCache struct {
	StateDir   string
	IsReadOnly bool
	Log        *slog.Logger
}

const probeCacheDir = "cache"

// probeLines holds the lines of responses by their first word, the version of a file.
type probeLines map[string]string

func (p probeLines) add(body []byte) {
	for line := range strings.Lines(string(body)) {
		version, _, _ := strings.Cut(line, " ")
		p[version] = line
	}
}

func (c ProbeCache) read(name string) ([]byte, error) {
	f, err := os.Open(filepath.Join(c.StateDir, name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(content, MaxOutput))
	if len(body) == MaxOutput {
		return nil, ErrOutputTooLong
	}
	return body, err
}

func (c ProbeCache) write(name string, lines probeLines) error {
	var content bytes.Buffer
	compressor := gzip.NewWriter(&content)
	for _, line := range lines {
		_, _ = io.WriteString(compressor, line) // Close reports an error
	}
	if err := compressor.Close(); err != nil {
		return err
	}
	dir := fsys.Dir(c.StateDir)
	if err := dir.MkdirAll(probeCacheDir); err != nil {
		return err
	}
	if err := fsys.ReplaceNoSync(dir, name, content.Bytes()); err != nil {
		return errors.Join(err, dir.Remove(name+fsys.TempSuffix))
	}
	return nil
}

// cachingReader asks the target only for the probes that the cache lacks.
type cachingReader struct {
	Reader
	cache  ProbeCache
	target string

	mu sync.Mutex
	// By the name of the cache's file: what it had, and what has been asked for. Only the
	// latter is kept, so deleted and changed files are forgotten.
	stored, used map[string]probeLines
}

func (c ProbeCache) wrap(source Reader, target string) Reader {
	if c.StateDir == "" {
		return source
	}
	return &cachingReader{Reader: source, cache: c, target: target, stored: map[string]probeLines{}, used: map[string]probeLines{}}
}

func (r *cachingReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	dir, versions, isForProbes := strings.Cut(q.Text, observe.HeadsProbes)
	if q.Language != mq.Heads || !isForProbes {
		return r.Reader.Query(ctx, q)
	}
	name := fmt.Sprintf("%s/probes-%.12x.gz", probeCacheDir, sha256.Sum256([]byte(r.target+"\n"+dir)))
	known, missing := r.lookUp(name, strings.Fields(versions))
	if len(missing) == 0 {
		return mq.Response{Body: known}, nil
	}
	q.Text = dir + observe.HeadsProbes + strings.Join(missing, " ")
	response, err := r.Reader.Query(ctx, q)
	if err != nil {
		return response, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used[name].add(response.Body)
	return mq.Response{Body: append(known, response.Body...), At: response.At}, nil
}

func (r *cachingReader) lookUp(name string, versions []string) (known []byte, missing []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stored[name] == nil {
		r.stored[name] = probeLines{}
		r.used[name] = probeLines{}
		if body, err := r.cache.read(name); err == nil {
			r.stored[name].add(body)
		}
	}
	for _, version := range versions {
		if line, ok := r.stored[name][version]; ok {
			r.used[name][version] = line
		}
		if line, ok := r.used[name][version]; ok {
			known = append(known, line...)
		} else {
			missing = append(missing, version)
		}
	}
	return known, missing
}

func (r *cachingReader) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, used := range r.used {
		if r.cache.IsReadOnly || maps.Equal(used, r.stored[name]) {
			continue
		}
		if err := r.cache.write(name, used); err != nil {
			r.cache.Log.Warn("cannot remember the probes of FDC files, so the next run reads them again; check the state directory", "target", r.target, "err", err)
		}
	}
	return r.Reader.Close()
}
