package service

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/policies"
)

// privatePaths returns what no script or third-party plugin may read on this machine.
func (s *Service) privatePaths(config *policies.Configuration) []registry.PrivatePath {
	var list []registry.PrivatePath
	add := func(what string, paths ...string) {
		for _, path := range paths {
			if path != "" {
				list = append(list, registry.PrivatePath{Path: path, What: what})
			}
		}
	}
	add("the configuration", config.Files...)
	add("a key or password", config.SecretFiles...)
	if dir, err := s.stateDir(); err == nil {
		add("the state", filepath.Join(dir, LedgerDirName))
	}
	if home, err := os.UserHomeDir(); err == nil {
		add("the keys in the home directory", filepath.Join(home, ".ssh"))
	}
	for _, store := range config.Stores {
		add("a store", store.Path)
	}
	add("MQ's data", mqDataPaths("", "")...)
	for _, target := range config.Targets {
		for _, c := range target.Connections() {
			estate, _ := c.Settings.Get("estate").(string)
			add("MQ's data", policies.ResolvePath(c.Settings.Dir(), estate))
			data, _ := c.Settings.Get("data").(string)
			ini, _ := c.Settings.Get("mqs_ini").(string)
			if c.Kind == localKind && (data != "" || ini != "") {
				add("MQ's data", mqDataPaths(data, ini)...)
			}
		}
	}
	add("the system's devices and processes", "/dev/mem", "/proc/kcore")
	return list
}

// mqDataPaths returns the directories in which the queue managers of this machine keep messages and
// keys. It leaves out MQ's data directory itself, because that is also the home directory of mqm.
func mqDataPaths(data, ini string) []string {
	data = cmp.Or(data, os.Getenv("MQ_OVERRIDE_DATA_PATH"), "/var/mqm")
	ini = cmp.Or(ini, os.Getenv("AMQ_MQS_INI_LOCATION"), filepath.Join(data, "mqs.ini"))
	paths := []string{filepath.Join(data, "qmgrs"), filepath.Join(data, "log")}
	text, _ := os.ReadFile(ini) // MQ need not be installed here
	for _, manager := range mqini.Managers(mqini.Parse(text)) {
		if dir, ok := manager.DataDir(); ok {
			text, _ := os.ReadFile(filepath.Join(dir, "qm.ini"))
			paths = append(paths, dir, mqini.Log(mqini.Parse(text)).Path.Value)
		}
	}
	return paths
}
