package snapshot

import (
	"bytes"
	"fmt"
	"strconv"
)

// Versions of the format. Redis and Valkey share the versions up to 11. Then Redis continued with 12, and Valkey with 80.
const (
	// Version is the version of Raft's snapshots, and the version that Redis 7.0 writes.
	Version = 10
	// VersionActiveTimes is the first version with the active times of a stream's consumers. All later versions have them.
	VersionActiveTimes = versionRedis72
	// VersionFieldDeadlines is the first version with hash field deadlines, which Redis 7.4 introduced. All later versions have them.
	VersionFieldDeadlines = 12
	// VersionProducers is the first version with the idempotent producers of streams; see HasProducers.
	VersionProducers = versionRedis86
	// VersionValkey is the first version that only Valkey has. Valkey 9.0 introduced it.
	VersionValkey = 80

	oldestWritten    = 9  // Redis 5 and 6
	versionRedis72   = 11 // also Valkey 7.2 and 8
	versionRedis86   = 13
	versionTemplates = 15 // Redis 8.10
	newestRedis      = 17 // Redis 8.12
	newestValkey     = 82 // Valkey 10
)

// readable reports whether a Reader knows a version.
func readable(version int) bool {
	isRedis := 1 <= version && version <= newestRedis
	isValkey := VersionValkey <= version && version <= newestValkey
	return isRedis || isValkey
}

// writable reports whether a Writer can write a version.
func writable(version int) bool {
	return (oldestWritten <= version && version <= VersionProducers) || version == VersionValkey
}

// parseHeader returns the version in the first headerLen bytes of a file. It fails for versions that cannot be read.
func parseHeader(h []byte) (int, error) {
	digits, redis := bytes.CutPrefix(h, []byte(magic))
	if !redis {
		var valkey bool
		digits, valkey = bytes.CutPrefix(h, []byte(valkeyMagic))
		if !valkey {
			return 0, fmt.Errorf("%w at byte 0: wrong signature", ErrFormat)
		}
	}
	n, err := strconv.ParseUint(string(digits), 10, 16)
	if err != nil {
		return 0, fmt.Errorf("%w at byte %d: no version behind the signature", ErrFormat, len(h)-len(digits))
	}
	version := int(n)
	if !readable(version) || redis != (version < VersionValkey) {
		return 0, versionError(version)
	}
	return version, nil
}

func versionError(version int) error {
	return fmt.Errorf("%w %d in the header at byte 0", ErrVersion, version)
}
