package query

import "github.com/redraftdb/redraft/fsm/internal/types/search/schema"

// Redis' errors that are followed by a position in the query.
const (
	errSyntax         schema.Error = "Syntax error"
	errNoRelation     schema.Error = "Syntax error: Expecting a geoshape predicate"
	errInFields       schema.Error = "INFIELDS: `%.100s` is not a TEXT field of the index"
	errUnknownField   schema.Error = "Unknown field"
	errFieldKind      schema.Error = "Expected a %s field"
	errNoIndexMissing schema.Error = "'ismissing' requires defining the field with 'INDEXMISSING'"
	errAt             schema.Error = "%s at offset %d near %.100s"
)

// Redis' other errors.
const (
	errLanguage        schema.Error = "No such language"
	errNoParameter     schema.Error = "No such parameter `%.100s`"
	errParameterNumber schema.Error = "Invalid numeric value (%.100s) for parameter `%.100s`"
	errAttribute       schema.Error = "Invalid attribute %.100s"
	errAttributeValue  schema.Error = "Invalid value (%.100s) for `%.100s`"
	errNoIndexEmpty    schema.Error = "Use `INDEXEMPTY` in field creation in order to index and query for empty strings"
	errNotPhonetic     schema.Error = "field does not support phonetics"
	errShape           schema.Error = "Error querying geoshape index: %.200s"
	errLowerRange      schema.Error = "Bad lower range: %.100s"
	errUpperRange      schema.Error = "Bad upper range: %.100s"
	errGeoArgument     schema.Error = "Bad arguments for %s: Could not convert argument to expected type"
	errGeoUnit         schema.Error = "Invalid GeoFilter unit"
	errGeoPoint        schema.Error = "Invalid GeoFilter lat/lon"
	errGeoRadius       schema.Error = "Invalid GeoFilter radius"

	errVector           schema.Error = "Error parsing vector similarity query: %s"
	errBlobSize         schema.Error = "query vector blob size (%d) does not match index's expected size (%d)."
	errNegativeRadius   schema.Error = "negative radius (%g) given in a range query"
	errVectorOption     schema.Error = "Invalid option (Error parsing vector similarity parameters)"
	errVectorValue      schema.Error = "Invalid value was given (Error parsing vector similarity parameters)"
	errDistanceTwice    schema.Error = "Distance field was specified twice for vector query: %.100s and %.100s"
	errDistanceInSchema schema.Error = "Property `%.100s` already exists in schema"
	errDistanceRepeated schema.Error = "Property `%.100s` specified more than once"
)

// errLimit has no counterpart in Redis.
const errLimit schema.Error = "ERR a query is limited to %d %s"
