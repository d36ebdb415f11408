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
	// HeadsSummary after the directory asks for only [fdc.Header.Summary] of each file.
	HeadsSummary = " |summary"
)

// ReadFDCHeaders returns the headers of the files that [ReadHeads] reads. An invalid header is
// zero. Unlike ReadHeads, it needs little memory for a file, whatever that contains.
func ReadFDCHeaders(ctx context.Context, querier mq.Querier, target mq.Target, dir string) (map[string]fdc.Header, error) {
	summaries, err := ReadHeads(ctx, querier, target, dir+HeadsSummary)
	if err != nil {
		return nil, err
	}
	headers := make(map[string]fdc.Header, len(summaries))
	for name, summary := range summaries {
		headers[name] = fdc.ParseSummary(summary)
	}
	return headers, nil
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
			if heads[strings.Clone(name)], err = strconv.Unquote(quoted); err != nil {
				return nil, fmt.Errorf("the beginning of %s in %s: %w", name, dir, err)
			}
			text = dir + HeadsAfter + name
		}
		if !hasMore || len(heads) == before {
			return heads, nil
		}
	}
}
