// Package storeadmin lists, verifies and adopts what the stores hold: copies of segments, and versions
// of documents such as the configuration. It compares them with the ledger, and needs no target.
package storeadmin

import (
	"fmt"
	"log/slog"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/progress"
)

// StateStoreName names the store in the state directory. It is not a valid name for a store block.
const StateStoreName = ".state"

// Stores are the stores of an installation, and the targets whose copies are wanted.
type Stores struct {
	ByName   map[string]store.Store
	Reads    operation.StoreFilter // selects those of each target
	State    *store.Documents      // has the documents of tasks without a store; may be nil
	Ledger   *ledger.Ledger        // may be nil
	Targets  []mq.Target           // the zero target selects all copies
	Log      *slog.Logger
	Progress progress.Func
	// BackupStores returns the stores that the backup tasks of a target name. It may be nil.
	BackupStores func(target string) []string
}

func (s Stores) only(target mq.Target) Stores {
	s.Targets = []mq.Target{target}
	return s
}

// RequestError means that a request names something that does not exist, or is ambiguous.
type RequestError struct{ error }

func requestErrorf(format string, args ...any) error {
	return RequestError{fmt.Errorf(format, args...)}
}
