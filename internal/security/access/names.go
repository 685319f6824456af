package access

import (
	"strconv"
	"strings"
)

// These are the names of Apache Kafka's ACL enum values as Kafka's tools print them, indexed by protocol code.
var (
	resourceNames  = []string{1: "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"}
	patternNames   = []string{1: "ANY", "MATCH", "LITERAL", "PREFIXED"}
	operationNames = []string{1: "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
		"DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT"}
	permissionNames = []string{1: "ANY", "DENY", "ALLOW"}
)

func (r Resource) String() string   { return nameOf(resourceNames, int(r)) }
func (p Pattern) String() string    { return nameOf(patternNames, int(p)) }
func (o Operation) String() string  { return nameOf(operationNames, int(o)) }
func (p Permission) String() string { return nameOf(permissionNames, int(p)) }

func nameOf(names []string, n int) string {
	if n < 1 || n >= len(names) {
		return strconv.Itoa(n)
	}
	return names[n]
}

// ParseOperation parses the name of an ACL operation, ignoring case, dashes and underscores. DESCRIBE_CONFIGS,
// DescribeConfigs and describe-configs are equivalent.
func ParseOperation(text string) (o Operation, ok bool) {
	plain := strings.NewReplacer("-", "", "_", "")
	for n, name := range operationNames {
		if n > 0 && strings.EqualFold(plain.Replace(name), plain.Replace(text)) {
			return Operation(n), true
		}
	}
	return 0, false
}
