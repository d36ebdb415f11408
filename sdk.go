// Package mqhk embeds the source of the plugin SDK. "mqhk plugin new" copies it into a
// new plugin, which then builds without a checkout of mqhk. The package is in the root of
// the module because go:embed cannot refer to a parent directory.
package mqhk

import "embed"

// SDK holds the packages that a plugin and its tests import, the packages of this module
// that those depend on, and the module's go.mod and go.sum. Paths are relative to the
// root of the module.
//
// A go:embed pattern cannot exclude files. To leave out *_test.go, each package has the
// pattern *[^t].go, and its other files that end in "t.go" are listed by name.
// TestSDKIsComplete names any file that is missing.
//
//go:embed LICENSE go.mod go.sum
//go:embed core/classify/*[^t].go core/classify/allowlist.go
//go:embed core/finding/*[^t].go
//go:embed core/format/cl/*[^t].go
//go:embed core/format/mqini/*[^t].go
//go:embed core/format/mqsc/*[^t].go core/format/mqsc/script.go
//go:embed core/mq/*[^t].go core/mq/extent.go core/mq/target.go
//go:embed core/observe/*[^t].go
//go:embed core/recovery/*[^t].go core/recovery/text.go
//go:embed core/transcript/*[^t].go core/transcript/transcript.go
//go:embed core/transcript/anonymise_output.go core/transcript/anonymise_text.go
//go:embed internal/humanize/*[^t].go
//go:embed internal/lazyregexp/lazyregexp.go
//go:embed plugins/sdk/*[^t].go plugins/sdk/chart.go
//go:embed plugins/conformance/*[^t].go
//go:embed plugins/sdk/plugintest/plugintest.go
//go:embed plugins/sdk/schema/*[^t].go
//go:embed plugins/sdk/serve/*[^t].go plugins/sdk/serve/proto/mqhk/plugin/v1/plugin.proto
//go:embed plugins/sdk/wire/*[^t].go plugins/sdk/wire/request.go
var SDK embed.FS
