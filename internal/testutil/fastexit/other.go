//go:build !race || !linux

package fastexit

func atOnce(int) {}
