//go:build !amd64 || portable

package crc

func canFold() bool { return false }

func fold(*[blockSize]byte, uint64, []byte, *[2]uint64) { panic("crc: this CPU cannot fold") }
