package setup

import (
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

func TestWhatMQWebHasFound(t *testing.T) {
	hostAt := func(url string) host {
		block, err := connection{"mqweb", map[string]string{"url": quote(url)}}.parse()
		if err != nil {
			t.Fatal(err)
		}
		return host{address: url, block: block}
	}
	first, second := hostAt("https://sysa.example.com:9443"), hostAt("https://sysb.example.com:9443")
	config := &policies.Configuration{Targets: []policies.Target{
		{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QMA1", "QMA2"}, Connection: first.block},
		{Name: "SOLO", Platform: mq.ZOS, Connection: first.block},
	}}
	for name, test := range map[string]struct {
		found                  platform.QueueManager
		host                   host
		isConfigured, isWanted bool
	}{
		"the group from another system":  {platform.QueueManager{Name: "QSG1", Platform: mq.ZOS, Members: []string{"QMA2", "QMA3"}}, second, true, false},
		"another sysplex with that name": {platform.QueueManager{Name: "QSG1", Platform: mq.ZOS, Members: []string{"QMT1"}}, second, false, false},
		"the same queue manager":         {platform.QueueManager{Name: "SOLO", Platform: mq.ZOS}, first, true, false},
		"its name on another system":     {platform.QueueManager{Name: "SOLO", Platform: mq.ZOS}, second, false, false},
		"a stopped member":               {platform.QueueManager{Name: "QMA1", Problem: "stopped"}, first, true, false},
		"stopped, of unknown platform":   {platform.QueueManager{Name: "QMX1", Problem: "stopped"}, first, false, false},
		"a new one":                      {platform.QueueManager{Name: "QMX1", Platform: mq.ZOS}, first, false, true},
	} {
		got := newKnownTargets(config).classify(test.found, test.host, true)
		if got.Configured != test.isConfigured || got.isWanted != test.isWanted || got.isUnavailable {
			t.Errorf("%s: configured %t, wanted %t, needs --all %t: %s", name, got.Configured, got.isWanted, got.isUnavailable, got.Problem)
		}
	}
}
