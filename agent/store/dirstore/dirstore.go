// Package dirstore implements stores that archive segments to a local directory: the
// kind "directory".
package dirstore

import (
	"context"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/internal/localdisk"
	"github.com/mqhk/mqhk/agent/store"
)

// Config configures a directory store.
type Config struct {
	// Name is the name of the store in the configuration.
	Name string
	// Path is the directory. The first Put creates it with mode 0700. An existing
	// directory must not be accessible to other users.
	Path string
	// SameFilesystem allows the store to be on the same file system as the log.
	SameFilesystem bool
	// Measure measures the file systems of the store and of a log. Nil means [localdisk.Measure].
	Measure store.MeasureFunc
	// Form is the default form of archived content. Empty means [store.Plain].
	Form store.Form
	// Compress enables zstd compression.
	Compress bool
	// Keys enables encryption.
	Keys *store.Keys
	// Rate controls throttling; see [store.Config].
	Rate int64
	// GracePeriod is how long a copy stays marked before it can be pruned.
	GracePeriod time.Duration
	// Timeout is as in [store.Config].
	Timeout time.Duration
	// Ledger, if not nil, records and compares the checksums of copies.
	Ledger store.Ledger
	// Now returns the current time. Nil means time.Now.
	Now func() time.Time
}

// Store is a store in a local directory.
type Store struct {
	*store.Repository
	allowSameFilesystem bool
	measure             store.MeasureFunc
}

var _ store.Local = (*Store)(nil)

// New returns a directory store. It does not access the file system.
func New(config Config) (*Store, error) {
	if config.Measure == nil {
		config.Measure = localdisk.Measure
	}
	s := &Store{allowSameFilesystem: config.SameFilesystem, measure: config.Measure}
	var err error
	s.Repository, err = store.NewRepository(store.Config{
		Name: config.Name, Path: config.Path, Form: config.Form, Compress: config.Compress, Keys: config.Keys, Timeout: config.Timeout,
		Rate: config.Rate, GracePeriod: config.GracePeriod, Ledger: config.Ledger, Now: config.Now, CheckLog: s.CheckLog, Measure: config.Measure,
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// CheckLog implements [store.Local].
func (s *Store) CheckLog(logPath string) error {
	if logPath == "" || s.allowSameFilesystem {
		return nil
	}
	same, err := s.SharesFilesystem(logPath)
	if err == nil && same {
		err = store.ErrSameFilesystem
	}
	return err
}

// SharesFilesystem reports whether the store is on the file system of the log.
// If the store's directory does not
// exist yet, its nearest existing ancestor is used.
func (s *Store) SharesFilesystem(logPath string) (bool, error) {
	space, err := s.Space(context.Background())
	if err != nil {
		return false, err
	}
	ofLog, err := s.measure(logPath)
	if err != nil {
		return false, fmt.Errorf("comparing the file systems of %s and %s: %w", s.Path(), logPath, err)
	}
	return space.FileSystem == ofLog.FileSystem, nil
}
