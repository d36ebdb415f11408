package queries

import (
	"testing"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

// No gate stands between a collector's script and the queue manager.
func TestEveryRowIsReadOnly(t *testing.T) {
	var commands []string
	for _, r := range rows {
		commands = append(commands, r.text)
	}
	for _, q := range zosRows {
		commands = append(commands, q.For("APP1").Text)
	}
	for _, text := range commands {
		if err := classify.CheckPluginQuery(mq.Query{Language: mq.MQSC, Text: text}); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}
