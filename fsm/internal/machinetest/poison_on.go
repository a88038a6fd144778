//go:build poison

package machinetest

// Poisoned reports whether freed memory is overwritten, which the build tag poison causes.
const Poisoned = true
