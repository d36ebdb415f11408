package connect

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/internal/cachefile"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// Cache keeps in the state directory what would be slow to read from a target again. Its files may
// be deleted at any time, and are ignored if their checksum is wrong.
//
// It has the probes of FDC files, so that each version of a file is read once: a file for each target and
// directory has the lines of [observe.HeadsProbes] responses. It also has error logs; see [ReadErrorLog].
type Cache struct {
	StateDir   string
	IsReadOnly bool
	Log        *slog.Logger
}

// probeLines holds the lines of responses by their first word, the version of a file.
type probeLines map[string]string

func (p probeLines) add(body []byte) {
	for line := range strings.Lines(string(body)) {
		version, _, _ := strings.Cut(line, " ")
		p[version] = line
	}
}

func (c Cache) read(name string) ([]byte, error) {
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

func (c Cache) write(name string, lines probeLines) error {
	var content bytes.Buffer
	compressor := gzip.NewWriter(&content)
	for _, line := range lines {
		_, _ = io.WriteString(compressor, line) // Close reports an error
	}
	if err := compressor.Close(); err != nil {
		return err
	}
	return cachefile.Write(c.StateDir, name, content.Bytes())
}

// cachingReader asks the target only for what the cache lacks.
type cachingReader struct {
	Reader
	cache  Cache
	target string

	mu sync.Mutex
	// By the name of the cache's file: what it had, and what has been asked for. Only the
	// latter is kept, so deleted and changed files are forgotten.
	stored, used map[string]probeLines
}

func (c Cache) wrap(source Reader, target string) Reader {
	if c.StateDir == "" {
		return source
	}
	return &cachingReader{Reader: source, cache: c, target: target, stored: map[string]probeLines{}, used: map[string]probeLines{}}
}

func (r *cachingReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.File {
		return r.Reader.Query(r.cache.withErrorLog(ctx, r.target, q.Text), q)
	}
	dir, versions, isForProbes := strings.Cut(q.Text, observe.HeadsProbes)
	if q.Language != mq.Heads || !isForProbes {
		return r.Reader.Query(ctx, q)
	}
	name := fmt.Sprintf("%s/probes-%.12x.gz", cachefile.Dir, sha256.Sum256([]byte(r.target+"\n"+dir)))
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
