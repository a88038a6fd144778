package dialect

// Cluster has the differences in cluster mode.
type Cluster struct{}

var cluster70 = Cluster{}

var cluster86 = Cluster{}
