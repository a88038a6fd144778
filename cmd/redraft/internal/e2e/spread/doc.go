// Package spread tests clusters whose slots are spread over several groups.
package spread
