// Package versions compares nodes with Redis 8.6 and Valkey 9.1, and tests the parameter redis-version.
package versions
