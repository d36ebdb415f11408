// Package drivers lists the platform drivers.
package drivers

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/ibmi"
	"github.com/mqhk/mqhk/agent/platform/multi"
	"github.com/mqhk/mqhk/agent/platform/zos"
	"github.com/mqhk/mqhk/core/mq"
	observeibmi "github.com/mqhk/mqhk/core/observe/ibmi"
	observemulti "github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/policies"
)

var byPlatform = map[mq.Platform]platform.Driver{
	mq.IBMi:           ibmi.Driver{},
	mq.Multiplatforms: multi.Driver{},
	mq.ZOS:            zos.Driver{},
}

// For returns the driver of a target. Platform names are validated when a target
// is parsed, so For panics on an unknown one.
func For(target mq.Target) platform.Driver {
	driver, ok := byPlatform[target.Platform]
	if !ok {
		panic(fmt.Sprintf("no driver for the platform of target %s", target))
	}
	return driver
}

// TraitsOf returns the traits of a platform. Unlike [For], it accepts an unknown platform, which a
// target has if only the ledger knows it. Such a target may have copies and a sidecar file.
func TraitsOf(p mq.Platform) platform.Traits {
	driver, ok := byPlatform[p]
	if !ok {
		return platform.Traits{HasFiles: true}
	}
	return driver.Traits()
}

// SameLog is [platform.LogIdentity.SameLog] for a platform with stores, without a snapshot.
func SameLog(p mq.Platform, a, b, segment string) (same, known bool) {
	if p == mq.IBMi {
		return observeibmi.SameManager(a, b)
	}
	return observemulti.SameLog(a, b, segment)
}

// StoredIdentity compares the incarnations in the manifests of a store, whose platform may be
// unknown. Those of IBM i and of documents have their QMID in the form of Multiplatforms.
func StoredIdentity() platform.LogIdentity { return multi.Driver{} }

// Generations returns how many backups of the z/OS page sets must remain recoverable
// under a task's settings; see [platform.Retention.Generations]. It returns 0, which
// means all, if the task has no such setting.
func Generations(settings policies.Settings) int {
	generations, _ := settings.Get(archives.GenerationsSetting).(int64)
	return int(max(generations, 0))
}

// Dial returns a dialer, which opens the readers and the writer for a target, that sends
// its commands over transport. It fails if the transport cannot carry the commands of the
// target's platform.
func Dial(target mq.Target, transport connect.Transport) (connect.Dialer, error) {
	if t, ok := transport.(connect.CLTransport); ok && target.Platform == mq.IBMi {
		return ibmi.Dial(t), nil
	}
	if t, ok := transport.(connect.HostTransport); ok && target.Platform == mq.Multiplatforms {
		return multi.Dial(t), nil
	}
	if t, ok := transport.(connect.SubmitTransport); ok && target.Platform == mq.ZOS {
		return zos.Dial(t), nil
	}
	return nil, fmt.Errorf("%s: this kind of connection does not support %s", target, target.Platform.DisplayName())
}

// DialHost returns the dialer over a transport that runs programs on a host. Only
// Multiplatforms is reached that way. If a target of another platform is configured with
// it, the queries of that target fail, and the other targets of a run are not affected.
func DialHost(transport connect.HostTransport) connect.Dialer { return multi.Dial(transport) }

// Discover returns the queue managers of the system that transport reaches.
func Discover(ctx context.Context, transport connect.Transport) ([]platform.QueueManager, error) {
	switch t := transport.(type) {
	case connect.HostTransport:
		return multi.Discover(ctx, t)
	case connect.CLTransport:
		return ibmi.Discover(ctx, t)
	}
	return nil, errors.New("this kind of connection cannot list queue managers")
}
