package cli

import (
	"context"
	"net"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
)

// notifySystemd tells systemd that the agent has started, and until stop is called, whether its
// configuration is valid and that it does not hang; see sd_notify(3). It does nothing outside a
// Type=notify service. (The package go-systemd/daemon does not build for AIX.)
func notifySystemd(ctx context.Context, d *daemon.Daemon) (stop func()) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // after a signal, the actions may still finish
	send := func(state string) {
		if err := sendDatagram(ctx, socket, state); err != nil && ctx.Err() == nil {
			d.Log.Warn("cannot notify systemd", "err", err)
		}
	}
	send("READY=1")
	d.OnReload(func() {
		if d.ConfigError() != nil {
			send("STATUS=The configuration is invalid; deletions are suspended")
		} else {
			send("STATUS=")
		}
	})

	timeout, hasWatchdog := watchdogTimeout()
	if !hasWatchdog {
		return cancel
	}
	var watchdog sync.WaitGroup
	watchdog.Go(func() {
		for ctx.Err() == nil {
			if !d.IsHung() {
				send("WATCHDOG=1")
			}
			select {
			case <-ctx.Done():
			case <-time.After(timeout / 4): // one message may be lost
			}
		}
	})
	return func() {
		cancel()
		watchdog.Wait()
	}
}

// watchdogTimeout returns the unit's WatchdogSec, if it is for this process; see sd_watchdog_enabled(3).
func watchdogTimeout() (time.Duration, bool) {
	if pid := os.Getenv("WATCHDOG_PID"); pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return 0, false
	}
	timeout, err := time.ParseDuration(os.Getenv("WATCHDOG_USEC") + "us")
	return timeout, err == nil && timeout > 0
}

func sendDatagram(ctx context.Context, socket, text string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil { // the write waits while the receiver's queue is full
		return err
	}
	_, err = conn.Write([]byte(text))
	return err
}
