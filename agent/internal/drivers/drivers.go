// Package drivers lists the platform drivers.
package drivers

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/ibmidriver"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/agent/platform/zosdriver"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/policies"
)

var byPlatform = map[mq.Platform]platform.Driver{
	mq.IBMi:           ibmidriver.Driver{},
	mq.Multiplatforms: multidriver.Driver{},
	mq.ZOS:            zosdriver.Driver{},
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

// SameLog is [platform.IncarnationComparer.SameLog] for a platform with stores, without a snapshot.
func SameLog(p mq.Platform, a, b, segment string) recovery.Match {
	if p == mq.IBMi {
		return ibmi.SameManager(a, b)
	}
	return multi.SameLog(a, b, segment)
}

// StoredComparer compares the incarnations in the manifests of a store, whose platform may be
// unknown. Those of IBM i and of documents have their QMID in the form of Multiplatforms.
func StoredComparer() platform.IncarnationComparer { return multidriver.Driver{} }

// Generations returns how many backups of the z/OS page sets must remain recoverable
// under a task's settings; see [platform.Retention.Generations]. It returns 0, which
// means all, if the task has no such setting.
func Generations(settings policies.Settings) int {
	generations, _ := settings.Get(archives.GenerationsSetting).(int64)
	return int(max(generations, 0))
}

// DeleteCopy returns the only z/OS log copy from which a task removes archive logs, or 0 if its
// settings name none.
func DeleteCopy(settings policies.Settings) int {
	logCopy, _ := settings.Get(archives.DeleteCopySetting).(int64)
	return int(logCopy)
}

// Dial returns a dialer, which opens the readers and the writer for a target, that sends
// its commands over transport. It fails if the transport cannot carry the commands of the
// target's platform.
func Dial(target mq.Target, transport connect.Transport) (connect.Dialer, error) {
	if t, ok := transport.(connect.CLTransport); ok && target.Platform == mq.IBMi {
		return ibmidriver.Dial(t), nil
	}
	if t, ok := transport.(connect.HostTransport); ok && target.Platform == mq.Multiplatforms {
		return multidriver.Dial(t), nil
	}
	if t, ok := transport.(connect.SubmitTransport); ok && target.Platform == mq.ZOS {
		return zosdriver.Dial(t), nil
	}
	return nil, fmt.Errorf("%s: this kind of connection does not support %s", target, target.Platform.DisplayName())
}

// DialHost returns the dialer over a transport that runs programs on a host. Only
// Multiplatforms is reached that way. If a target of another platform is configured with
// it, the queries of that target fail, and the other targets of a run are not affected.
func DialHost(transport connect.HostTransport) connect.Dialer { return multidriver.Dial(transport) }

// Discover returns the queue managers of the system that transport reaches.
func Discover(ctx context.Context, transport connect.Transport) ([]platform.QueueManager, error) {
	switch t := transport.(type) {
	case connect.HostTransport:
		return multidriver.Discover(ctx, t)
	case connect.CLTransport:
		return ibmidriver.Discover(ctx, t)
	}
	return nil, errors.New("this kind of connection cannot list queue managers")
}
