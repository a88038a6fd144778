package dialect

// Cluster lists the differences in cluster mode.
type Cluster struct {
	// InvalidPort is the error of CLUSTER MEET, with formatting verbs for "base" or "bus", and for the argument.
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
