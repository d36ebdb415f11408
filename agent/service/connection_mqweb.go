package service

import (
	"fmt"
	"log/slog"

	"github.com/mqhk/mqhk/agent/connect/mqweb"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/schema"
	"github.com/mqhk/mqhk/policies"
)

const mqwebKind = "mqweb"

func mqwebSchema() schema.Schema {
	return schema.Schema{
		Doc: "MQSC commands through the administrative REST API. A z/OS target must set `zone`. On other platforms, the connection serves only queries.",
		Fields: append(restFields("https://host:9443"), schema.Field{
			Name: "auth", Kind: schema.String, Default: "basic", OneOf: []string{"basic", "ltpa"},
			Doc: "`basic` sends the password with every request; `ltpa` logs in for a token.",
		}),
	}
}

// mqwebServer returns the server of a connection block, whose decoded form is settings.
func (t *transports) mqwebServer(block *policies.Connection, settings schema.Value) (mqweb.Server, error) {
	client, err := t.restClient(block, settings)
	if err != nil {
		return mqweb.Server{}, err
	}
	server := mqweb.Server{Client: client, LTPA: settings.String("auth") == "ltpa"}
	if server.LTPA && client.Settings().User == "" {
		return mqweb.Server{}, fmt.Errorf(`%s: connection "mqweb": auth = "ltpa" needs "user" and "password"`, block.At)
	}
	return server, nil
}

func (t *transports) mqwebConnection(target policies.Target, settings schema.Value, log *slog.Logger) (connection, error) {
	server, err := t.mqwebServer(target.Connection, settings)
	if err != nil {
		return connection{}, err
	}
	transport := mqweb.Transport{Server: server, Target: target.Target}
	if target.Platform != mq.ZOS {
		return connection{dialer: transport}, nil
	}
	// MQ prints times such as BKUPTIME in local time, and the server's clock is in GMT.
	if target.Zone == "" {
		return connection{}, fmt.Errorf(`%s: %s: mqweb does not report the system's time zone; set "zone", as in zone = "Europe/Berlin"`, target.At, target.Name)
	}
	combined, err := t.withZOSMF(target, transport, log)
	if err != nil {
		return connection{}, err
	}
	dialer, err := drivers.Dial(target.Target, combined)
	return connection{dialer: dialer}, err
}
