package index

import "github.com/redraftdb/redraft/fsm/internal/types/search/schema"

// Redis' error replies.
const (
	errNoField     schema.Error = "No such field"
	errNotTagField schema.Error = "Not a tag field"
	errScorer      schema.Error = "No such scorer %.100s"
)

const errMaxMemory = "ERR a query is limited to %d bytes of intermediate results"

// The reasons why a key is not indexed. These texts are part of the replicated state.
const (
	errNumber       schema.Error = "Invalid numeric value: '%.100s'"
	errPoint        schema.Error = "Invalid geo string"
	errCoordinates  schema.Error = "Invalid geo coordinates: %g, %g"
	errBlobSize     schema.Error = "Could not add vector with blob size %d (expected size %d)"
	errVectorLength schema.Error = "Invalid vector length. Expected %d, got %d"
	errVectorNumber schema.Error = "Invalid vector element at index %d"
	errJSONType     schema.Error = "Invalid JSON type: %s type cannot represent the %s field `%.100s`"
	errShape        schema.Error = "Error indexing geoshape: %.200s"
	errManyShapes   schema.Error = "GEOSHAPE field `%.100s` does not support multiple values"
	errLanguage     schema.Error = "LANGUAGE %s is not supported"

	errMaxBytes    = "A document is limited to %d bytes of indexed values"
	errMaxTerms    = "A document is limited to %d terms"
	errMaxVectors  = "A document is limited to %d vectors"
	errMaxPathWork = "A document is limited to %d units of work for finding its values"
)
