package dialect

// Server has the differences in the commands about connections and the node.
type Server struct{}

var server70 = Server{}

var server86 = Server{}
