// Package connections tests mqhk through SSH, mqweb, z/OSMF, S3 and transcripts.
package connections

import (
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestScripts(t *testing.T) { harness.RunScripts(t) }
