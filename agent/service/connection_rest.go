package service

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect/rest"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// restFields returns the settings that the connections mqweb and zosmf share.
func restFields(exampleURL string) []schema.Field {
	return []schema.Field{
		{Name: "url", Kind: schema.String, Required: true, Doc: "Address of the server, such as `" + exampleURL + "`."},
		{Name: "user", Kind: schema.String, Doc: "User ID. Not needed with a client certificate."},
		{Name: "password", Kind: schema.String, Secret: true, Doc: "Password of the user. After the server has rejected it, it is not sent again until the configuration is reloaded."},
		{Name: "ca_file", Kind: schema.String, Doc: "PEM file with the certificate of the server's CA (default the operating system's CAs)."},
		{Name: "cert_file", Kind: schema.String, Doc: "PEM file with a client certificate."},
		{Name: "key_file", Kind: schema.String, Doc: "PEM file with the key of the client certificate."},
		{Name: "timeout", Kind: schema.Duration, Default: time.Minute, Min: int64(time.Second), Max: int64(time.Hour), Doc: "Timeout of a request."},
	}
}

// restClient returns the client for a block with [restFields], whose decoded form is settings.
func (t *transports) restClient(block *policies.Connection, settings schema.Value) (*rest.Client, error) {
	file := func(name string) string {
		if settings.String(name) == "" {
			return ""
		}
		return resolvePath(block.Settings.Dir(), settings.String(name))
	}
	client, err := rest.New(rest.Settings{
		URL: settings.String("url"), User: settings.String("user"), Password: settings.String("password"),
		CAFile: file("ca_file"), CertFile: file("cert_file"), KeyFile: file("key_file"), Timeout: settings.Duration("timeout"),
	}, &t.logins)
	if err != nil {
		return nil, fmt.Errorf("%s: connection %q: %w", block.At, block.Kind, err)
	}
	return client, nil
}
