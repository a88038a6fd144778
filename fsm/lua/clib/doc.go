// Package clib reproduces the functions of C's standard library that the results of Lua scripts depend on: character
// classes, strtod, printf's conversion specifications, and conversions between doubles and integers.
//
// Redis' Lua is a C program, so scripts depend on how C behaves. For example, tonumber accepts "0x10" and "nan". Where the C
// standard leaves a result undefined, this package returns what x86-64 CPUs return, so the results are the same on every
// CPU.
package clib
