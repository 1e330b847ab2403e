//go:build !linux

package fencepost

func systemClock() clock { return portableClock() }
