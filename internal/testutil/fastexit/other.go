//go:build !race || !linux

package fastexit

func rawExit(int) {}
