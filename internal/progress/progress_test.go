package progress

import (
	"io"
	"strings"
	"testing"
)

// An item adds exactly its size, whether its content is shorter or longer.
func TestItem(t *testing.T) {
	meter := Func(func(*Meter) {}).Start("archiving", 100, Bytes)
	for _, test := range []struct{ content, afterRead, afterFinish int64 }{{4, 4, 10}, {25, 20, 20}} {
		item := meter.Item(10)
		if n, err := io.Copy(io.Discard, item.Reader(strings.NewReader(strings.Repeat("x", int(test.content))))); n != test.content || err != nil {
			t.Fatalf("read %d bytes, %v; want %d", n, err, test.content)
		}
		afterRead, _ := meter.State()
		item.Finish()
		if afterFinish, _ := meter.State(); afterRead != test.afterRead || afterFinish != test.afterFinish {
			t.Errorf("%+v: got %d after reading and %d after Finish", test, afterRead, afterFinish)
		}
	}
}
