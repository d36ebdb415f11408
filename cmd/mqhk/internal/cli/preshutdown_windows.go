package cli

import (
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/registry"
)

// preshutdownTimeout is how long a shutdown of Windows should wait for the service. It exceeds the
// agent's grace period. The default is 10 seconds (learn.microsoft.com, SERVICE_PRESHUTDOWN_INFO).
const preshutdownTimeout = 90 * time.Second

// extendPreshutdown gives a service at least preshutdownTimeout. An account that is no administrator
// may not do that, so the error has the command for one who is.
func extendPreshutdown(service string) error {
	const milliseconds = uint32(preshutdownTimeout / time.Millisecond)
	key := `SYSTEM\CurrentControlSet\Services\` + service
	if storedPreshutdown(key) >= uint64(milliseconds) {
		return nil
	}
	if err := setPreshutdown(service, milliseconds); err != nil {
		return fmt.Errorf(`cannot set the time to stop: %w; in an elevated prompt, run: reg add "HKLM\%s" /v PreshutdownTimeout /t REG_DWORD /d %d /f`,
			err, key, milliseconds)
	}
	return nil
}

// storedPreshutdown returns the milliseconds in a service's registry key, or 0.
func storedPreshutdown(path string) uint64 {
	key, err := registry.OpenKey(registry.LOCAL_MACHINE, path, registry.QUERY_VALUE)
	if err != nil {
		return 0
	}
	defer key.Close()
	milliseconds, _, _ := key.GetIntegerValue("PreshutdownTimeout") // it is missing by default
	return milliseconds
}

// setPreshutdown does without package mgr, which asks for more access than it needs.
func setPreshutdown(service string, milliseconds uint32) error {
	name, err := windows.UTF16PtrFromString(service)
	if err != nil {
		return err
	}
	manager, err := windows.OpenSCManager(nil, nil, windows.SC_MANAGER_CONNECT)
	if err != nil {
		return err
	}
	defer func() { _ = windows.CloseServiceHandle(manager) }()
	handle, err := windows.OpenService(manager, name, windows.SERVICE_CHANGE_CONFIG)
	if err != nil {
		return err
	}
	defer func() { _ = windows.CloseServiceHandle(handle) }()
	info := (*byte)(unsafe.Pointer(&milliseconds)) //nolint:gosec // SERVICE_PRESHUTDOWN_INFO has only this field
	return windows.ChangeServiceConfig2(handle, windows.SERVICE_CONFIG_PRESHUTDOWN_INFO, info)
}
