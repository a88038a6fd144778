//go:build poison

package machinetest

// Poisoned reports whether freed memory is overwritten. It is true in builds with -tags poison.
const Poisoned = true
