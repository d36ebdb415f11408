package service

import (
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/fsys"
)

// networkLedgerFindings returns a finding if the ledger is a SQLite database on NFS or SMB. SQLite
// coordinates its writers through shared memory and file locks, which are not reliable there.
func (s *Service) networkLedgerFindings() []finding.Finding {
	dir, options, err := s.findLedger()
	if err != nil || options.URL != "" { // opening the ledger reports the error
		return nil
	}
	kind := kindOfFileSystem(fsys.NearestExisting(dir))
	if kind != fsys.NFS && kind != fsys.SMB {
		return nil
	}
	return []finding.Finding{finding.New(finding.LedgerOnNetwork, "the SQLite ledger in %s is on %s, where it can be corrupted", dir, kind)}
}

var kindOfFileSystem = fsys.KindOf // a test cannot mount a share
