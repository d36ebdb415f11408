package observe

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/mqhk/mqhk/core/mq"
)

// DocumentQuery begins a STORE query, followed by a document's name and optionally a store's.
// The response is the newest version as a tar file, or is empty if there is none.
const DocumentQuery = "document "

// ReadDocument returns, by name, the files of the newest version of a document that
// was saved from the target. The result is empty if there is none. store is Request.Store.
func ReadDocument(ctx context.Context, querier mq.Querier, target mq.Target, store, name string) (map[string][]byte, error) {
	response, err := querier.Query(ctx, mq.Query{Language: mq.Store, QueueManager: target.ManagerName(), Text: DocumentQuery + name + " " + store})
	if err != nil {
		return nil, err
	}
	files, err := SplitTar(response.Body)
	if err != nil {
		return nil, fmt.Errorf("reading the document %s: %w", name, err)
	}
	return files, nil
}

// SplitTar returns the files of an archive. Together they cannot be larger than the archive,
// as sparse entries could be.
func SplitTar(content []byte) (map[string][]byte, error) {
	files := map[string][]byte{}
	archive := tar.NewReader(bytes.NewReader(content))
	remaining := int64(len(content))
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		} else if err != nil {
			return nil, err
		}
		if header.Size < 0 || header.Size > remaining {
			return nil, fmt.Errorf("%.100q is larger than the archive", header.Name)
		}
		remaining -= header.Size
		files[header.Name] = make([]byte, header.Size)
		if _, err := io.ReadFull(archive, files[header.Name]); err != nil {
			return nil, err
		}
	}
}
