package errs

import "fmt"

// Errors of FT.CONFIG SET. All texts in this file are the same as in RediSearch.
const (
	SearchOption    = "Invalid option"
	SearchValueType = "Could not convert argument to expected type"
)

// SearchValue is the error of FT.CONFIG SET for a word that an option does not accept.
func SearchValue(option string) string {
	if option == "DEFAULT_SCORER" {
		option = "default scorer"
	}
	return "Invalid " + option + " value"
}

// SearchValueRange is the error of FT.CONFIG SET for a number n that is not between lowest and highest.
func SearchValueRange(option string, n, lowest, highest int64) string {
	switch {
	case option == "DEFAULT_DIALECT" && n > highest:
		return fmt.Sprintf("Default dialect version cannot be higher than %d", highest)
	case option == "BM25STD_TANH_FACTOR" && n > highest:
		return fmt.Sprintf("%s must be between %d and %d inclusive", option, lowest, highest)
	case option == "MINSTEMLEN" && n > 0 && n < lowest:
		return fmt.Sprintf("Minimum stem length cannot be lower than %d", lowest)
	}
	return "Value is outside acceptable bounds"
}
