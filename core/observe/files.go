package observe

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/mq"
)

// ReadListing returns the entries of a directory on the target, and the target's time.
func ReadListing(ctx context.Context, querier mq.Querier, target mq.Target, dir string) ([]ListedFile, time.Time, error) {
	response, err := querier.Query(ctx, mq.Query{Language: mq.LogDir, QueueManager: target.ManagerName(), Text: dir})
	if err != nil {
		return nil, time.Time{}, err
	}
	files, err := ParseListing(response.Body)
	return files, response.At, err
}

// DataDirectory stands in a DIRID query for the directory of mqs.ini, wherever that is.
const DataDirectory = "data"

// DirectoryID identifies a directory, so that its replacement can be detected.
type DirectoryID struct {
	Inode string // "-" if unknown
	Path  string // absolute, with symbolic links resolved; empty if the directory does not exist
}

// ReadDirectoryID sends a DIRID query. Its response is the line "INODE PATH", or is empty
// if nothing has that path.
func ReadDirectoryID(ctx context.Context, querier mq.Querier, target mq.Target, dir string) (DirectoryID, error) {
	response, err := querier.Query(ctx, mq.Query{Language: mq.DirID, QueueManager: target.ManagerName(), Text: dir})
	inode, path, _ := strings.Cut(strings.TrimSuffix(string(response.Body), "\n"), " ")
	return DirectoryID{inode, path}, err
}

const (
	// HeadBytes is how much of each file a HEADS query reads. The header of an FDC file of
	// MQ 9.2 has 4.4 KB or more.
	HeadBytes = 6 << 10
	// MoreHeads is the last line of a HEADS response that may be incomplete. The query for
	// the rest is the directory, HeadsAfter and the last name.
	MoreHeads = "more\n"
	// HeadsAfter separates the directory from that name.
	HeadsAfter = " >"
	// HeadsProbes separates the directory from words of the form NAME/VERSION, and asks for the
	// probes of those files instead. The response has a line for each file that was read to its
	// end: that word, and [fdc.FormatProbes].
	HeadsProbes = " |probes "
)

// ReadProbes returns, by name, the probes in all records of the first count FDC files: as many
// as suit one query, and at least one. count is valid even with an error. Unreadable files are
// omitted. The agent reads a file again only if its size or modification time has changed.
func ReadProbes(ctx context.Context, querier mq.Querier, target mq.Target, dir string, files []ListedFile) (probes map[string][]fdc.Probe, count int, err error) {
	const (
		maxText  = 32_000 // with one more name, within the limit of package classify
		maxBytes = 16 << 20
	)
	text := []byte(dir + HeadsProbes)
	var bytes int64
	for _, f := range files {
		bytes += f.Bytes
		if count > 0 && (bytes > maxBytes || len(text) > maxText) {
			break
		}
		text = fmt.Appendf(text, "%s/%s.%s ", f.Name, strconv.FormatInt(f.Bytes, 36), strconv.FormatInt(f.Modified.UnixNano(), 36))
		count++
	}
	response, err := querier.Query(ctx, mq.Query{Language: mq.Heads, QueueManager: target.ManagerName(), Text: string(text)})
	if err != nil {
		return nil, count, err
	}
	probes = map[string][]fdc.Probe{}
	for line := range strings.Lines(string(response.Body)) {
		version, list, _ := strings.Cut(line, " ")
		name, _, _ := strings.Cut(version, "/")
		probes[name] = fdc.ParseProbes(list)
	}
	return probes, count, nil
}

// ReadHeads returns, by name, the beginning of each readable regular file AMQ*.FDC in a
// directory whose path has no symbolic link. Each ends before its first empty line, and has
// no repeated blanks.
func ReadHeads(ctx context.Context, querier mq.Querier, target mq.Target, dir string) (map[string]string, error) {
	heads := map[string]string{}
	for text := dir; ; {
		response, err := querier.Query(ctx, mq.Query{Language: mq.Heads, QueueManager: target.ManagerName(), Text: text})
		if err != nil {
			return nil, err
		}
		page, hasMore := strings.CutSuffix(string(response.Body), MoreHeads)
		before := len(heads)
		for line := range strings.Lines(page) {
			name, quoted, _ := strings.Cut(strings.TrimSpace(line), " ")
			head, err := strconv.Unquote(quoted)
			if err != nil {
				return nil, fmt.Errorf("the beginning of %s in %s: %w", name, dir, err)
			}
			heads[strings.Clone(name)] = head
			text = dir + HeadsAfter + name
		}
		if !hasMore || len(heads) == before {
			return heads, nil
		}
	}
}
