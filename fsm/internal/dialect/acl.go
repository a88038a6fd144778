package dialect

// ACL has the differences in the commands about users.
type ACL struct{}

var acl70 = ACL{}

var acl86 = ACL{}
