package space

import "testing"

func TestEstimateImages(t *testing.T) {
	const mib = 1 << 20
	queue := func(name string, depth, fileMiB int64) Queue {
		return Queue{Name: name, Depth: depth, FileBytes: max(fileMiB*mib, Unknown), MaxMsgLen: 4 * mib}
	}
	// The file of A is much larger than its messages.
	measured := Measure(10*mib, []Queue{queue("A", 1000, 500), queue("B", 0, 300)})
	drained := Measure(100*mib, []Queue{queue("A", 10000, 100), queue("B", 1, 100)})
	withoutFiles := Measure(10*mib, []Queue{queue("A", 1000, Unknown)})
	for name, test := range map[string]struct {
		queues   []Queue
		mediaLog int64
		last     *Measurement
		wantMiB  int64 // before the margin
	}{
		"an empty queue":               {[]Queue{queue("A", 0, 500)}, Unknown, nil, 0},
		"the file":                     {[]Queue{queue("A", 1000, 500)}, Unknown, nil, 500},
		"MAXMSGL":                      {[]Queue{queue("A", 2, 500)}, Unknown, nil, 8},
		"the log":                      {[]Queue{queue("A", 1000, 500)}, 40 * mib, nil, 40},
		"as measured":                  {[]Queue{queue("A", 1000, 500)}, Unknown, &measured, 10},
		"three times as deep":          {[]Queue{queue("A", 3000, 500)}, Unknown, &measured, 30},
		"half as deep":                 {[]Queue{queue("A", 500, 500)}, Unknown, &measured, 5},
		"larger messages":              {[]Queue{queue("A", 1000, 600)}, Unknown, &measured, 600},
		"a queue that was empty":       {[]Queue{queue("A", 1000, 500), queue("B", 100, 300)}, Unknown, &measured, 310},
		"a small queue that was empty": {[]Queue{queue("A", 1000, 500), queue("C", 3, 1)}, Unknown, &measured, 10},
		"a drained queue refills":      {[]Queue{queue("A", 10000, 100), queue("B", 10000, 100)}, Unknown, &drained, 200},
		"before MQ 9.1.5":              {[]Queue{queue("A", 2000, Unknown)}, 900 * mib, &withoutFiles, 20},
		"absurd values":                {[]Queue{queue("A", 1<<62, Unknown)}, Unknown, nil, maxBytes / mib},
	} {
		got, ok := EstimateImages(test.queues, test.mediaLog, test.last)
		want := int64(float64(test.wantMiB*mib) * margin)
		if !ok || got.Bytes < want-mib/16 || got.Bytes > want+mib/4 {
			t.Errorf("%s: %d bytes, %t; want about %d", name, got.Bytes, ok, want)
		}
	}
	if got, ok := EstimateImages([]Queue{{Depth: 1, FileBytes: Unknown, MaxMsgLen: Unknown}}, Unknown, nil); ok {
		t.Errorf("an estimate without any size: %+v", got)
	}
}

// All sizes are in KiB. Images take 128 KiB, 8 KiB for each queue and 1 KiB for each message, in
// addition to the messages.
func TestEstimateParts(t *testing.T) {
	queue := func(name string, depth, file int64) Queue {
		return Queue{Name: name, Depth: depth, FileBytes: max(file<<10, Unknown), MaxMsgLen: 99 << 10}
	}
	measured := Measure(400<<10, []Queue{queue("A", 10, Unknown), queue("B", 10, Unknown), queue("C", 0, Unknown)})
	if len(measured.Queues) != 2 {
		t.Errorf("an empty queue takes a place in %+v", measured)
	}
	for name, test := range map[string]struct {
		queues                  []Queue
		last                    *Measurement
		total, content, largest int64
	}{
		"the last MiB of a file may be unused": {[]Queue{queue("A", 0, 1024), queue("B", 99, 3072), queue("C", 99, 2048)}, nil, 5120 + 152, 3072, 2048},
		"a file of no size":                    {[]Queue{queue("A", 99, 0)}, nil, 1024 + 136, 0, 0},
		"MAXMSGL is only a loose bound":        {[]Queue{queue("A", 10, Unknown)}, nil, 1000 + 136, 1000, 0},
		"two queues have doubled":              {[]Queue{queue("A", 20, Unknown), queue("B", 20, Unknown)}, &measured, 400 + 800, 1200, 800},
		"new messages are twice the average":   {[]Queue{queue("C", 5, Unknown)}, &measured, 200 + 136, 200, 200},
		"an empty measurement":                 {[]Queue{queue("C", 5, Unknown)}, &Measurement{Queues: []Queue{{Name: "C"}}}, 500, 500, 500},
	} {
		want := Estimate{Bytes: int64(float64(test.total<<10) * margin), IsMeasured: test.last != nil, Content: test.content << 10, LargestQueue: test.largest << 10}
		if got, _ := EstimateImages(test.queues, Unknown, test.last); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
