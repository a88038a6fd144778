package transfer

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// createArguments uses an index's FT.INFO reply to reconstruct the arguments of FT.CREATE that follow the index name. Only redraft
// returns them directly.
func createArguments(info any) []string {
	if args := mapValue(info, "create_arguments"); args != nil {
		return asTexts(args)
	}
	definition := mapValue(info, "index_definition")
	args := append(asTexts(mapValue(info, "index_options")), counted("PREFIX", asTexts(mapValue(definition, "prefixes")))...)
	for _, option := range [][2]string{
		{"ON", "key_type"}, {"FILTER", "filter"}, {"LANGUAGE", "default_language"}, {"SCORE", "default_score"},
		{"LANGUAGE_FIELD", "language_field"}, {"SCORE_FIELD", "score_field"}, {"PAYLOAD_FIELD", "payload_field"},
	} {
		if value := asText(mapValue(definition, option[1])); value != "" {
			args = append(args, option[0], value)
		}
	}
	if words := mapValue(info, "stopwords_list"); words != nil {
		args = append(args, counted("STOPWORDS", asTexts(words))...)
	}
	args = append(args, "SCHEMA")
	for _, attribute := range asList(mapValue(info, "attributes")) {
		args = append(args, fieldArguments(attribute)...)
	}
	return args
}

// fieldArguments returns the definition of a field. In FT.INFO, a field has three name-value pairs (identifier, attribute and
// type), followed by its options. Unknown options are passed on, so that FT.CREATE rejects them.
func fieldArguments(attribute any) []string {
	get := func(name string) string { return asText(mapValue(attribute, name)) }
	args := []string{get("identifier"), "AS", get("attribute"), get("type")}
	options := asTexts(attribute)
	options = options[min(6, len(options)):]
	if get("type") == "TAG" && len(options) >= 2 && options[1] == "" { // an empty SEPARATOR, which is the default for JSON
		options = options[2:]
	}
	if get("type") == "GEOSHAPE" && len(options) >= 2 { // FT.CREATE takes the value of coord_system without a name
		options = options[1:]
	}
	if get("type") != "VECTOR" {
		return append(args, options...)
	}
	var parameters []string
	for ; len(options) >= 2; options = options[2:] {
		switch name := strings.ToUpper(options[0]); name {
		case "ALGORITHM": // goes in front of the parameters
		case "TRAINING_THRESHOLD", "REDUCED_DIM": // redraft has one kind of compression, which needs neither
		case "COMPRESSION":
			if options[1] != "NO_COMPRESSION" {
				parameters = append(parameters, name, "LVQ8")
			}
		default:
			parameters = append(parameters, strings.TrimPrefix(name, "DATA_"), options[1])
		}
	}
	return slices.Concat(args, counted(cmp.Or(get("algorithm"), "unknown"), parameters), options)
}

// hiddenOptions returns the options that a Redis index may have even though FT.INFO does not show them. shownArgs is the result of
// createArguments, and completeArgs is the same definition with all defaults filled in.
func hiddenOptions(shownArgs, completeArgs []string) []string {
	hidden := []string{"TEMPORARY"}
	if slices.Contains(shownArgs, "TEXT") {
		hidden = append(hidden, "PHONETIC")
	}
	for _, option := range without([]string{"EF_RUNTIME", "SEARCH_WINDOW_SIZE", "EPSILON"}, shownArgs) {
		if slices.Contains(completeArgs, option) {
			hidden = append(hidden, option)
		}
	}
	return hidden
}

// counted returns option, followed by the length of list and its elements.
func counted(option string, list []string) []string {
	return append([]string{option, strconv.Itoa(len(list))}, list...)
}

func asTexts(array any) (texts []string) {
	for _, value := range asList(array) {
		texts = append(texts, asText(value))
	}
	return texts
}
