package s3store

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const roleTimeout = 5 * time.Second // for the instance metadata service, which most machines lack

func newCredentials(config Config) *credentials.Credentials {
	if config.AccessKey != "" {
		return credentials.NewStaticV4(config.AccessKey, config.SecretKey, "")
	}
	return credentials.New(&credentialChain{sources: []credentialSource{
		{"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", &credentials.EnvAWS{}},
		{"AWS credentials file", &credentials.FileAWSCredentials{}},
		{"AWS role", &credentials.IAM{Client: &http.Client{Timeout: roleTimeout}}},
	}})
}

var errNoCredentials = errors.New(`no credentials: set "access_key" and "secret_key" in the store block, or correct one of these`)

type credentialSource struct {
	name string
	credentials.Provider
}

// credentialChain uses the first source that has credentials. [credentials.Chain] does so too, but
// discards the errors of the sources, and falls back to anonymous access.
type credentialChain struct {
	sources []credentialSource
	current credentials.Provider
}

func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

func (c *credentialChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }

func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	var reasons []string
	for _, source := range c.sources {
		value, err := source.RetrieveWithCredContext(cc)
		if value.AccessKeyID != "" && value.SecretAccessKey != "" {
			c.current = source
			return value, nil
		}
		reasons = append(reasons, source.name+": "+whyNoCredentials(value, err))
	}
	return credentials.Value{}, fmt.Errorf("%w (%s)", errNoCredentials, strings.Join(reasons, "; "))
}

func whyNoCredentials(value credentials.Value, err error) string {
	switch {
	case err == nil && value.AccessKeyID == "" && value.SecretAccessKey == "":
		return "not set"
	case err == nil:
		return "only one of the two keys is set"
	}
	text := strings.Join(strings.Fields(err.Error()), " ")
	for _, syntaxError := range iniSyntaxErrors {
		if strings.Contains(text, syntaxError) {
			return "it has an invalid line"
		}
	}
	return fmt.Sprintf("%.300s", text)
}

// iniSyntaxErrors begin the errors in which package ini quotes a line, which may be the secret key.
var iniSyntaxErrors = []string{"key-value delimiter not found", "empty key name", "unclosed section", "missing closing key quote"}
