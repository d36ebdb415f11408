package service

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/cmdstore"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/agent/store/s3store"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// The kinds of store.
const (
	directoryKind = "directory"
	saveFileKind  = "savf"    // IBM i save files, downloaded to a directory
	commandKind   = "command" // the user's own commands archive and restore segments
	s3Kind        = "s3"
	externalKind  = "external" // segments are saved outside mqhk
)

const commandStoreDoc = "Your own commands archive, verify and restore segments. Each is a list of an absolute program path " +
	"and arguments, run without a shell. An exit status other than 0 is a failure.\n\n" +
	"Arguments may contain `{key}` (a name for the copy that is safe as a file name), `{queue_manager}`, `{library}`, " +
	"`{segment}`, `{opened}` and `{closed}`; for verify and restore also `{bytes}` and `{sha256}`."

// storeSchemas returns, for each kind of store, the schema of its block in the
// configuration. The attributes kind, path and same_filesystem are common to all kinds
// and are not included.
func storeSchemas() map[string]schema.Schema {
	compress := schema.Field{Name: "compress", Kind: schema.Bool, Doc: "Compress copies with zstd. `zstd -dc` can read them."}
	compressByDefault := compress
	compressByDefault.Default = true
	rate := schema.Field{Name: "rate", Kind: schema.Size, Doc: "Maximum bytes per second read from the log (default unlimited)."}
	localRate := rate
	localRate.Doc = "Maximum bytes per second read from the log. On Linux, a local log is also read at low priority. " +
		"`--no-limit` disables both (default 100MiB for a log on this machine, else unlimited)."
	library := schema.Field{Name: "library", Kind: schema.String, Doc: "IBM i: library that holds a save file while it is downloaded. Required to archive receivers."}
	requiredLibrary := library
	requiredLibrary.Required, requiredLibrary.Doc = true, "Library of the save files; queue managers may share it."
	identity := schema.Field{Name: "identity", Kind: schema.String, Secret: true,
		Doc: "Encrypt copies with age: secret keys from `age-keygen`, one per line. New copies are encrypted to the first; the others decrypt older copies."}
	recipients := schema.Field{Name: "recipients", Kind: schema.Strings,
		Doc: "Further age public keys that can decrypt new copies, such as an offline recovery key. Requires `identity`."}
	grace := schema.Field{Name: "grace_period", Kind: schema.Duration, Default: store.DefaultGracePeriod, Max: int64(10 * 365 * 24 * time.Hour),
		Doc: "Time between the prune that marks a copy and the prune that may delete it. With `0s`, a prune deletes at once, " +
			"even a copy that another host needs."}
	return map[string]schema.Schema{
		s3Kind: {Doc: "Copies in a bucket of Amazon S3 or a compatible server; see docs/stores.md.", Fields: []schema.Field{
			{Name: "endpoint", Kind: schema.String, Required: true, Doc: "URL of the server, such as `https://s3.eu-west-1.amazonaws.com`."},
			{Name: "bucket", Kind: schema.String, Required: true, Doc: "Name of the bucket, which must exist."},
			{Name: "prefix", Kind: schema.String, Doc: "Directory of the store in the bucket (default the whole bucket)."},
			{Name: "region", Kind: schema.String, Doc: "Region of the bucket (default as the server reports)."},
			{Name: "access_key", Kind: schema.String, Secret: true, Doc: "Access key ID (default from the AWS environment variables, credentials file or instance role)."},
			{Name: "secret_key", Kind: schema.String, Secret: true, Doc: "Secret access key. Required with `access_key`."},
			{Name: "ca_file", Kind: schema.String, Doc: "PEM file with the certificates to trust, relative to the configuration file (default those of the system)."},
			{Name: "allow_http", Kind: schema.Bool, Doc: "Allow an `http://` endpoint, whose traffic others can read and modify."},
			{Name: "timeout", Kind: schema.Duration, Default: s3store.DefaultTimeout, Min: int64(time.Second), Max: int64(time.Hour),
				Doc: "Time without progress after which a request fails. A request is tried up to three times, but a server that does not respond to a read is not contacted for 30 seconds."},
			compressByDefault, localRate, library, identity, recipients, grace,
		}},
		directoryKind: {Doc: "Copies in a directory.", Fields: []schema.Field{compressByDefault, localRate, library, identity, recipients, grace}},
		saveFileKind:  {Doc: "IBM i: a save file for each receiver, downloaded to a directory.", Fields: []schema.Field{requiredLibrary, compress, localRate, identity, recipients, grace}},
		externalKind: {Doc: "Your own backups save the segments. A receiver is kept until the system shows that it was saved " +
			"after it was detached, an extent until `mqhk note saved` names it."},
		commandKind: {Doc: commandStoreDoc, Fields: []schema.Field{
			{Name: "archive", Kind: schema.Strings, Required: true, Doc: "Program and arguments that store a segment read from standard input."},
			{Name: "verify", Kind: schema.Strings, Required: true, Doc: "Command that verifies that the archive has an intact copy."},
			{Name: "restore", Kind: schema.Strings, Required: true, Doc: "Command that writes a segment to standard output."},
			{Name: "env", Kind: schema.Strings, Doc: "Names of the environment variables passed to the commands, in addition to basic ones such as PATH and HOME."},
			{Name: "timeout", Kind: schema.Duration, Default: cmdstore.DefaultTimeout, Min: int64(time.Second), Max: int64(7 * 24 * time.Hour), Doc: "Timeout of a command."},
			rate, library,
		}},
	}
}

// storeInfos returns, by store name, the properties that the platform drivers need to
// build their commands, such as the library for IBM i save files.
func storeInfos(config *policies.Configuration) (map[string]connect.Store, error) {
	infos := make(map[string]connect.Store)
	for _, block := range config.Stores {
		settings, err := storeSettings(block)
		if err != nil {
			return nil, InvalidError(err)
		}
		infos[block.Name] = connect.Store{Kind: block.Kind, Library: settings.String("library"), OnDisk: block.SameFilesystem}
	}
	return infos, nil
}

// newStores returns the configured stores by name. It does not create or open any files.
// If noRateLimit is set, the stores read the log at full speed and normal priority.
func newStores(config *policies.Configuration, noRateLimit bool) (map[string]store.Store, error) {
	stores := make(map[string]store.Store)
	for _, block := range config.Stores {
		s, err := newStore(block, noRateLimit)
		if err != nil {
			return nil, InvalidError(err)
		}
		stores[block.Name] = s
	}
	return stores, nil
}

func newStore(block policies.Store, noRateLimit bool) (store.Store, error) {
	settings, err := storeSettings(block)
	if err != nil {
		return nil, err
	}
	rate := settings.Int("rate")
	if noRateLimit {
		rate = 0
	}
	switch block.Kind {
	case externalKind:
		return store.NewExternal(block.Name), nil
	case commandKind:
		return cmdstore.New(cmdstore.Config{
			Name: block.Name, Path: block.Path, Rate: rate, Env: settings.Strings("env"), Timeout: settings.Duration("timeout"),
			Archive: settings.Strings("archive"), Verify: settings.Strings("verify"), Restore: settings.Strings("restore"),
		})
	case s3Kind:
		keys, err := storeKeys(block, settings)
		if err != nil {
			return nil, err
		}
		return s3store.New(s3Config(block, settings), store.Config{
			Name: block.Name, Compress: settings.Bool("compress"), Keys: keys, Rate: rate, FullSpeed: noRateLimit, GracePeriod: settings.Duration("grace_period"),
		})
	case directoryKind, saveFileKind:
		keys, err := storeKeys(block, settings)
		if err != nil {
			return nil, err
		}
		form := store.Plain
		if block.Kind == saveFileKind {
			form = store.SaveFile
		}
		return dirstore.New(dirstore.Config{
			Name: block.Name, Path: block.Path, SameFilesystem: block.SameFilesystem, Form: form,
			Compress: settings.Bool("compress"), Keys: keys, Rate: rate, FullSpeed: noRateLimit, GracePeriod: settings.Duration("grace_period"),
		})
	default:
		return nil, fmt.Errorf("store %s: unknown kind %q", block.Name, block.Kind)
	}
}

func storeKeys(block policies.Store, settings schema.Value) (*store.Keys, error) {
	keys, err := store.ParseKeys(settings.String("identity"), settings.Strings("recipients"))
	if err != nil {
		return nil, fmt.Errorf("store %s: %w", block.Name, err)
	}
	return keys, nil
}

func s3Config(block policies.Store, settings schema.Value) s3store.Config {
	config := s3store.Config{
		Endpoint: settings.String("endpoint"), AllowHTTP: settings.Bool("allow_http"), Timeout: settings.Duration("timeout"),
		Bucket: settings.String("bucket"), Prefix: settings.String("prefix"), Region: settings.String("region"),
		AccessKey: settings.String("access_key"), SecretKey: settings.String("secret_key"),
	}
	if file := settings.String("ca_file"); file != "" {
		config.CAFile = resolvePath(block.Settings.Dir(), file)
	}
	return config
}

func storeSettings(block policies.Store) (schema.Value, error) {
	return policies.DecodeConfig(block.Settings, storeSchemas()[block.Kind])
}

// checkStore finds errors in a store block that its schema cannot express, such as an
// invalid command.
func checkStore(block policies.Store) error {
	_, err := newStore(block, false /* noRateLimit */)
	return err
}
