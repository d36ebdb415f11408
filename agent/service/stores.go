package service

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/cmdstore"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/agent/store/s3store"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// noEncryption is the only value of "encryption" in a store block.
const noEncryption = "none"

const commandStoreDoc = "Your own commands archive, verify and restore segments. Each is a list of an absolute program path " +
	"and arguments, run without a shell. An exit status other than 0 is a failure.\n\n" +
	"Arguments may contain `{key}` (a name for the copy that is safe as a file name), `{queue_manager}`, `{library}`, " +
	"`{segment}`, `{opened}` and `{closed}`; for verify and restore also `{bytes}` and `{sha256}`."

// storeSchemas returns, for each kind of store, the schema of its block in the
// configuration. The attributes kind, path and same_filesystem are common to all kinds
// and are not included.
func storeSchemas() map[string]schema.Schema {
	compress := schema.Field{Name: "compress", Kind: schema.Bool, Default: true, Doc: "Compress copies with zstd. `zstd -dc` can read them."}
	rate := schema.Field{Name: "rate", Kind: schema.Size, Doc: "Maximum bytes per second, on average, read from the log for archiving and routine checks (default unlimited)."}
	localRate := rate
	localRate.Doc = "Maximum bytes per second, on average, read from the log for archiving and routine checks. On Linux, a local log is also read at low priority " +
		"(default 100MiB for a log on this machine, else unlimited)."
	library := schema.Field{
		Name: "library",
		Kind: schema.String,
		Doc:  "IBM i: library in which mqhk keeps a save file while it downloads that file. Required to archive receivers.",
	}
	identity := schema.Field{Name: "encryption_identity", Kind: schema.String, Secret: true,
		Doc: "Encrypt copies with age and authenticate their manifests: secret keys from `age-keygen`, one per line. New copies are encrypted to the first; the others decrypt older copies."}
	recipients := schema.Field{Name: "encryption_recipients", Kind: schema.Strings,
		Doc: "Further age public keys that can decrypt new copies, such as an offline recovery key. Requires `encryption_identity`."}
	grace := schema.Field{Name: "grace_period", Kind: schema.Duration, Default: store.DefaultGracePeriod, Max: int64(10 * 365 * 24 * time.Hour),
		Doc: "Time between the prune that marks a copy and the prune that may delete it. With `0s`, a prune deletes at once, " +
			"even a copy that another host needs."}
	return map[string]schema.Schema{
		storekind.S3: {Doc: "Copies in a bucket of Amazon S3 or a compatible server; see docs/guides/stores.md.", Fields: []schema.Field{
			{Name: "endpoint", Kind: schema.String, Required: true, Doc: "URL of the server, such as `https://s3.eu-west-1.amazonaws.com`."},
			{Name: "bucket", Kind: schema.String, Required: true, Doc: "Name of the bucket, which must exist."},
			{Name: "prefix", Kind: schema.String, Doc: "Directory of the store in the bucket (default the whole bucket)."},
			{Name: "region", Kind: schema.String, Doc: "Region of the bucket (default as the server reports)."},
			{Name: "access_key", Kind: schema.String, Secret: true, Doc: "Access key ID (default from the AWS environment variables, credentials file or instance role)."},
			{Name: "secret_key", Kind: schema.String, Secret: true, Doc: "Secret access key. Required with `access_key`."},
			{Name: "ca_file", Kind: schema.String, Doc: "PEM file with the certificates to trust, relative to the configuration file (default those of the system)."},
			{Name: "allow_http", Kind: schema.Bool, Doc: "Allow an `http://` endpoint, whose traffic others can read and modify."},
			{Name: "timeout", Kind: schema.Duration, Default: s3store.DefaultTimeout, Min: int64(time.Second), Max: int64(time.Hour),
				Doc: "Time without progress after which a request fails. A request that the server refuses or throttles is repeated for half of this time, but at most 30 times. A server that does not respond to a read is not contacted for 30 seconds."},
			{Name: "kms_key", Kind: schema.String,
				Doc: "ARN of the KMS key with which the server encrypts each object (SSE-KMS). It needs `kms:GenerateDataKey` and `kms:Decrypt`, and does not replace `encryption_identity`."},
			{Name: "encryption", Kind: schema.String, OneOf: []string{noEncryption},
				Doc: "Take new copies without `encryption_identity`. Whoever can read the bucket can then read the messages in them."},
			compress, localRate, library, identity, recipients, grace,
		}},
		storekind.Directory: {Doc: "Copies in a directory.", Fields: []schema.Field{
			compress, localRate, library, identity, recipients, grace,
			{Name: "timeout", Kind: schema.Duration, Default: store.DefaultTimeout, Min: int64(time.Second), Max: int64(time.Hour),
				Doc: "Time in which the file system must respond. Changes and content get four times as long, and a sync one more second per MiB."},
		}},
		storekind.External: {Doc: "Your own backups save the segments. A receiver is kept until the system shows that it was saved " +
			"after it was detached, an extent until `mqhk note saved` names it."},
		storekind.Command: {Doc: commandStoreDoc, Fields: []schema.Field{
			{Name: "archive", Kind: schema.Strings, Required: true, Doc: "Program and arguments that store a segment read from standard input."},
			{Name: "verify", Kind: schema.Strings, Required: true, Doc: "Command that verifies that the archive has an intact copy."},
			{Name: "restore", Kind: schema.Strings, Required: true, Doc: "Command that writes a segment to standard output."},
			{Name: "env", Kind: schema.Strings, Doc: "Names of the environment variables passed to the commands, in addition to basic ones such as PATH and HOME."},
			{Name: "timeout", Kind: schema.Duration, Default: cmdstore.DefaultTimeout, Min: int64(time.Second), Max: int64(7 * 24 * time.Hour), Doc: "Timeout of a command."},
			rate, library,
		}},
	}
}

// newStores returns the stores by name, and what the platform drivers need to know about
// them. It does not create or open any files.
func newStores(checksums store.Ledger, measure store.MeasureFunc, blocks ...policies.Store) (map[string]store.Store, map[string]connect.Store, error) {
	stores := make(map[string]store.Store)
	infos := make(map[string]connect.Store)
	for _, block := range blocks {
		settings, err := policies.DecodeConfig(block.Settings, storeSchemas()[block.Kind])
		if err != nil {
			return nil, nil, err
		}
		backend, err := newStore(block, settings, checksums, measure)
		if err != nil {
			return nil, nil, err
		}
		stores[block.Name] = backend
		infos[block.Name] = connect.Store{Kind: block.Kind, Library: settings.String("library"), File: block.At.File}
	}
	return stores, infos, nil
}

// newStore returns a store. policies.Load has already rejected unknown kinds.
func newStore(block policies.Store, settings schema.Value, checksums store.Ledger, measure store.MeasureFunc) (store.Store, error) {
	keys, err := parseKeys(block, settings)
	if err != nil {
		return nil, err
	}
	rate := settings.Int("rate")
	compress := settings.Bool("compress")
	grace := settings.Duration("grace_period")
	switch block.Kind {
	case storekind.External:
		return store.NewExternal(block.Name), nil
	case storekind.Command:
		return cmdstore.New(cmdstore.Config{
			Name: block.Name, Path: block.Path, Rate: rate, Env: settings.Strings("env"), Timeout: settings.Duration("timeout"),
			Archive: settings.Strings("archive"), Verify: settings.Strings("verify"), Restore: settings.Strings("restore"), Ledger: checksums,
		})
	case storekind.S3:
		requiresKey := storekind.Of(block.Kind).RequiresKey && settings.String("encryption") != noEncryption
		if !requiresKey && keys != nil {
			return nil, fmt.Errorf(`store %s: encryption = "none" contradicts "encryption_identity"; remove the line encryption = "none"`, block.Name)
		}
		return s3store.New(s3store.Config{
			Endpoint: settings.String("endpoint"), AllowHTTP: settings.Bool("allow_http"), Timeout: settings.Duration("timeout"),
			Bucket: settings.String("bucket"), Prefix: settings.String("prefix"), Region: settings.String("region"),
			AccessKey: settings.String("access_key"), SecretKey: settings.String("secret_key"), KMSKey: settings.String("kms_key"),
			CAFile: policies.ResolvePath(block.Settings.Dir(), settings.String("ca_file")),
		}, store.Config{Name: block.Name, Compress: compress, Keys: keys, RequiresKey: requiresKey, Rate: rate, GracePeriod: grace, Ledger: checksums})
	}
	return dirstore.New(dirstore.Config{
		Name: block.Name, Path: block.Path, SameFilesystem: block.SameFilesystem, Compress: compress, Keys: keys, Rate: rate, GracePeriod: grace,
		Timeout: settings.Duration("timeout"), Ledger: checksums, Measure: measure,
	})
}

func parseKeys(block policies.Store, settings schema.Value) (*store.Keys, error) {
	keys, err := store.ParseKeys(settings.String("encryption_identity"), settings.Strings("encryption_recipients"))
	if err != nil {
		if identity, ok := block.Settings.Get("encryption_identity").(policies.Secret); ok {
			return nil, fmt.Errorf("store %s, whose key is in %s: %w", block.Name, identity.From(), err)
		}
		return nil, fmt.Errorf("store %s: %w", block.Name, err)
	}
	return keys, nil
}

// checkEncryption returns an error with advice if a store takes no new copies because of its keys.
func checkEncryption(backend store.Store) error {
	catalog, ok := backend.(store.Catalog)
	if !ok {
		return nil
	}
	err := catalog.CheckEncryption()
	if errors.Is(err, store.ErrUnencrypted) {
		return fmt.Errorf(`%w; give the store an encryption_identity, or set encryption = "none"; see docs/guides/stores.md#encrypt-copies`, err)
	}
	return err
}

// warnOfUnencryptedStores logs each store that takes no new copies because of its keys.
func (s *Service) warnOfUnencryptedStores(config *policies.Configuration) {
	stores, _, _ := newStores(nil, nil, config.Stores...) // policies.Load has reported any error
	for _, block := range config.Stores {
		if err := checkEncryption(stores[block.Name]); err != nil {
			s.Log.Warn("the store takes no new copies", "store", block.Name, "err", err)
		}
	}
}

// newStateStore returns the built-in store for documents, or nil if there is no state
// directory, which most commands do not need. It creates no file.
func (s *Service) newStateStore() *store.Documents {
	dir, err := s.stateDir()
	if err != nil {
		return nil
	}
	repository, err := store.NewRepository(store.Config{Name: storeadmin.StateStoreName, Path: filepath.Join(dir, "documents"), Compress: true})
	if err != nil {
		return nil
	}
	return repository.Documents()
}

// readsSegmentsIn is the [operation.StoreFilter] for copies of segments. A store that cannot be
// listed blocks deletion, so a target must not depend on one that it does not use.
func (s *Session) readsSegmentsIn(ctx context.Context, target mq.Target, name string) bool {
	isForLog := func(t policies.Task) bool { return t.Store == name && !t.IsForFiles() }
	reads := func(t mq.Target) bool {
		return s.readsStore(t, name, isForLog, func() ([]mq.Target, error) { return s.state.Ledger.ArchivedTargets(ctx, name, t.Name) })
	}
	if reads(target) {
		return true
	}
	peers, err := s.storedPeers(ctx, target) // they have the copies from before a failover
	return err != nil || slices.ContainsFunc(peers, reads)
}

// readsAnythingIn is like readsSegmentsIn, and also selects the stores of the target's documents.
func (s *Session) readsAnythingIn(ctx context.Context, target mq.Target, name string) bool {
	isForStore := func(t policies.Task) bool { return t.Store == name }
	return s.readsSegmentsIn(ctx, target, name) || s.readsStore(target, name, isForStore, func() ([]mq.Target, error) {
		return s.state.Ledger.DocumentTargets(ctx, name, target.Name)
	})
}

// readsStore reports whether the command or a task of the target names a store, or the ledger has
// the target among its past users. Without any policy, as on a rebuilt machine, every store is read.
func (s *Session) readsStore(target mq.Target, name string, namesStore func(policies.Task) bool, pastUsers func() ([]mq.Target, error)) bool {
	known := slices.Concat(s.wholeSession().Policies, SitePolicies(s.Config))
	if s.readsAllStores || name == s.namedStore || target.Name == "" || len(known) == 0 {
		return true
	}
	looksAfter := func(p policies.Policy) bool { return p.LooksAfter(target, name) }
	if slices.ContainsFunc(tasksOn(target, known...), namesStore) || slices.ContainsFunc(known, looksAfter) {
		return true
	}
	if s.state.Ledger == nil {
		return false
	}
	users, err := pastUsers()
	return err != nil || len(users) > 0
}
