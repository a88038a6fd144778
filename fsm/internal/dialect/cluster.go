package dialect

// Cluster lists the differences in cluster mode.
type Cluster struct {
	// InvalidPort is the format of CLUSTER MEET's error for an invalid port. The first verb takes "base" or "bus", and the second takes the
	// argument.
	InvalidPort string
	// MigrationInfo adds the fields cluster_slot_migration_* to CLUSTER INFO.
	MigrationInfo bool
}

var cluster70 = Cluster{
	InvalidPort: "ERR Invalid TCP %s port specified: %s",
}

var cluster86 = Cluster{
	InvalidPort:   "ERR Invalid %s port specified: %s",
	MigrationInfo: true,
}
