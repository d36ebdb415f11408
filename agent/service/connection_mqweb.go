package service

import (
	"fmt"
	"log/slog"

	"github.com/mqhk/mqhk/agent/connect/mqweb"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

const mqwebKind = "mqweb"

func mqwebSchema() schema.Schema {
	return schema.Schema{
		Doc: "z/OS: MQSC commands through the administrative REST API. The target must set `zone`.",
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
	combined, err := t.withZOSMF(target, mqweb.Transport{Server: server, Target: target.Target}, log)
	if err != nil {
		return connection{}, err
	}
	dialer, err := drivers.Dial(target.Target, combined)
	return connection{dialer: dialer}, err
}
