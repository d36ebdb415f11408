package storecheck

import (
	"errors"
	"path/filepath"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/shell"
)

// LacksEncryption reports whether the named store refuses new copies, because it cannot encrypt them.
func (c Checker) LacksEncryption(name string) bool { return c.checkEncryption(name) != nil }

func (c Checker) checkEncryption(name string) error {
	if catalog, ok := c.Backends[name].(store.Catalog); ok {
		return catalog.CheckEncryption()
	}
	return nil
}

// EncryptionFinding returns the finding for a store that lacks encryption. All tasks report it in the same
// words, so that it is one problem.
func (c Checker) EncryptionFinding(name string) finding.Finding {
	if mixed, ok := errors.AsType[store.MixedKeysError](c.checkEncryption(name)); ok {
		f := finding.ForTarget(c.Task.Target.Name, finding.StoreUnusable, "store %s takes no new copies, because %s", name, mixed.Cause())
		return f.About(name).WithRemedy("%s", mixed.Remedy())
	}
	file := c.Stores[name].File
	if absolute, err := filepath.Abs(file); err == nil { // the commands must work in any directory
		file = absolute
	}
	keygen := func(key string) string {
		line, ok := shell.Line("age-keygen", "-o", filepath.Join(filepath.Dir(file), key))
		if !ok {
			return "age-keygen -o " + key
		}
		return line
	}
	f := finding.ForTarget(c.Task.Target.Name, finding.StoreUnusable,
		`store %s takes no new copies, because it has neither encryption_identity nor encryption = "none"`, name)
	return f.About(name).WithRemedy("Copies can contain messages and passwords. "+
		"To encrypt them, run `%s` and `%s` as mqhk's user. If the store already has a key, as on another host, copy that store.key instead. "+
		"Add `encryption_identity = file(\"store.key\")` and `encryption_recipients = [\"age1...\"]`, with the public key of recovery.key, to the store in %s. "+
		"Move recovery.key off this machine: if both keys are lost, so are the copies. "+
		"If the store has older copies, then run `mqhk archive adopt --store {object} --apply`. "+
		"Or add `encryption = \"none\"` to the store, and whoever can read the bucket can read the messages. "+
		"See docs/guides/stores.md#encrypt-copies.", keygen("store.key"), keygen("recovery.key"), file)
}
