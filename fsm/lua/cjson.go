package lua

import (
	"fmt"
	"math"

	lua "github.com/yuin/gopher-lua"
)

// jsonSettings are the cjson settings that scripts can change. Each instance of the library has its own settings, including the instances
// that cjson.new creates.
type jsonSettings struct {
	sparseConvert   int32 // 1: encode arrays with too many holes as objects; 0: raise an error
	sparseRatio     int32 // maximum ratio of length to number of elements; 0: any
	sparseSafe      int32 // arrays up to this length may have any number of holes
	encodeDepth     int32
	decodeDepth     int32
	encodeInvalid   int32 // infinities and NaN: 0 raises an error, 1 writes them, 2 writes null
	decodeInvalid   int32 // numbers that are not valid in JSON: 0 raises an error, 1 accepts them
	keepBuffer      int32 // accepted for compatibility with the C version of cjson; has no effect
	numberPrecision int32 // significant digits
	markArrays      int32 // 1: decoded arrays get a metatable with jsonArrayField
}

// defaults sets the settings with which a run begins.
func (s *jsonSettings) defaults() {
	*s = jsonSettings{
		sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000,
		decodeInvalid: 1, keepBuffer: 1, numberPrecision: 14,
	}
}

// openJSON returns the cjson library. Its settings are reset before each run (cjson_setup.go).
func openJSON(e *Engine) *lua.LTable { return e.newJSON(&e.json, e.opaque()) }

// newJSON returns an instance of cjson with the settings s. null represents JSON's null, since tables cannot contain nil. The instances
// that cjson.new creates use the same null.
func (e *Engine) newJSON(s *jsonSettings, null *lua.LUserData) *lua.LTable {
	t := e.table(map[string]function{
		"encode":                  func(e *Engine, L *lua.LState) int { return jsonEncode(e, L, s, null) },
		"decode":                  func(e *Engine, L *lua.LState) int { return jsonDecode(e, L, s, null) },
		"encode_sparse_array":     s.setSparseArray,
		"encode_max_depth":        jsonInteger(&s.encodeDepth, 1, math.MaxInt32),
		"decode_max_depth":        jsonInteger(&s.decodeDepth, 1, math.MaxInt32),
		"encode_number_precision": jsonInteger(&s.numberPrecision, 1, 14),
		"encode_keep_buffer":      jsonSwitch(&s.keepBuffer, "off", "on"),
		"encode_invalid_numbers":  jsonSwitch(&s.encodeInvalid, "off", "on", "null"),
		"decode_invalid_numbers":  jsonSwitch(&s.decodeInvalid, "off", "on"),
		"new": func(e *Engine, L *lua.LState) int {
			s := new(jsonSettings)
			s.defaults()
			e.countMemory(L, tableSize+16*(entrySize+closureSize))
			e.countStepsLevel1(L, stepsOfLibrary)
			L.Push(e.newJSON(s, null))
			return 1
		},
	})
	t.RawSetString("null", null)
	t.RawSetString("_NAME", lua.LString("cjson"))
	t.RawSetString("_VERSION", lua.LString("2.1.0")) // the version whose behavior this matches
	if e.edition.extended() {
		t.RawSetString("decode_array_with_array_mt", e.function(jsonSwitch(&s.markArrays, "off", "on")))
	}
	return t
}

// jsonArrayField is a metatable field. If it is true, cjson encodes the table as an array, even if the table is empty or has other keys.
const jsonArrayField = "__is_cjson_array"

// newJSONArrayMetatable returns the read-only metatable that all decoded arrays share.
func (e *Engine) newJSONArrayMetatable() *lua.LTable {
	mt := e.main.NewTable()
	mt.RawSetString(jsonArrayField, lua.LTrue)
	e.protectTable(mt)
	return mt
}

// setSparseArray implements cjson.encode_sparse_array. It sets and returns sparseConvert, sparseRatio and sparseSafe, which control how
// arrays with holes are encoded.
func (s *jsonSettings) setSparseArray(e *Engine, L *lua.LState) int {
	jsonArguments(e, L, 3)
	setSwitch(e, L, 1, &s.sparseConvert, "off", "on")
	setInteger(e, L, 2, &s.sparseRatio, 0, math.MaxInt32)
	setInteger(e, L, 3, &s.sparseSafe, 0, math.MaxInt32)
	return 3
}

// jsonInteger returns a function that sets and returns an integer setting.
func jsonInteger(setting *int32, lowest, highest int32) function {
	return func(e *Engine, L *lua.LState) int {
		jsonArguments(e, L, 1)
		setInteger(e, L, 1, setting, lowest, highest)
		return 1
	}
}

// jsonSwitch returns a function that sets and returns a setting whose value is one of the given words; see setSwitch.
func jsonSwitch(setting *int32, words ...string) function {
	return func(e *Engine, L *lua.LState) int {
		jsonArguments(e, L, 1)
		setSwitch(e, L, 1, setting, words...)
		return 1
	}
}

// jsonArguments checks that there are at most maxArgs arguments, and fills in nil for the missing arguments.
func jsonArguments(e *Engine, L *lua.LState, maxArgs int) {
	if L.GetTop() > maxArgs {
		badArgument(L, maxArgs+1, "found too many arguments")
	}
	L.SetTop(maxArgs)
}

// setInteger sets *setting to argument n, unless that argument is nil, and pushes the current setting. The error for a value that is out
// of range always names the first argument, whatever n is.
func setInteger(e *Engine, L *lua.LState, n int, setting *int32, lowest, highest int32) {
	if L.Get(n) != lua.LNil {
		value := int32(checkInt(L, n))
		if value < lowest || value > highest {
			badArgument(L, 1, fmt.Sprintf("expected integer between %d and %d", lowest, highest))
		}
		*setting = value
	}
	L.Push(lua.LNumber(*setting))
}

// setSwitch sets *setting to the index of argument n among words. false and true stand for the first two words, and nil changes nothing.
// It pushes the current setting: as a boolean for the first two words, and otherwise as the word.
func setSwitch(e *Engine, L *lua.LState, n int, setting *int32, words ...string) {
	switch v := L.Get(n).(type) {
	case *lua.LNilType:
	case lua.LBool:
		*setting = 0
		if v {
			*setting = 1
		}
	default:
		*setting = int32(checkOption(L, n, words))
	}
	if *setting <= 1 {
		L.Push(lua.LBool(*setting == 1))
	} else {
		L.Push(lua.LString(words[*setting]))
	}
}
