package humanize

import (
	"math"
	"testing"
)

func TestFormatting(t *testing.T) {
	for _, test := range []struct{ got, want string }{
		{Bytes(0), "0 B"},
		{Bytes(1023), "1023 B"},
		{Bytes(1536), "1.5 KiB"},
		{Bytes(1<<30 - 1), "1023.9 MiB"},
		{Bytes(-3 << 30), "-3.0 GiB"},
		{Bytes(math.MaxInt64), "8388607.9 TiB"},
		{Bytes(math.MinInt64), "-4194304.0 TiB"},
		{Bytes(1024), "1.0 KiB"},
		{Bytes(1<<20 - 1), "1023.9 KiB"},
		{Bytes(1 << 20), "1.0 MiB"},
		{Bytes(822542336), "784.4 MiB"},
		{Bytes(98396626944), "91.6 GiB"},
		{Bytes(1 << 50), "1024.0 TiB"},
		{BytesUp(1023), "1023 B"},
		{BytesUp(1024), "1.0 KiB"},
		{BytesUp(1025), "1.1 KiB"},
		{BytesUp(1 << 60), "1048576.0 TiB"},
		{Comma(1234567), "1,234,567"},
		{Count(1, "extent"), "1 extent"},
		{Count(0, "archive log"), "0 archive logs"},
		{Count(2, "copy"), "2 copies"},
		{Count(2, "day"), "2 days"},
	} {
		if test.got != test.want {
			t.Errorf("got %q, want %q", test.got, test.want)
		}
	}
}

func TestThousandsSeparators(t *testing.T) {
	for n, want := range map[int]string{0: "0", 999: "999", 1000: "1,000", 41207: "41,207", 1234567: "1,234,567"} {
		if got := Comma(n); got != want {
			t.Errorf("Comma(%d) = %s, want %s", n, got, want)
		}
	}
}
