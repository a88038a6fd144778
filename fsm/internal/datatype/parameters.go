package datatype

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// An IntegerParameter is a replicated parameter of RedisBloom. The module checks values itself, so its errors differ from those of a
// parameter.Int.
type IntegerParameter struct {
	Name              string
	Default, Min, Max int64
	Help              string
}

// Spec returns the declaration of the parameter. Its value is read as that of a parameter.Int.
func (p IntegerParameter) Spec() *parameter.Spec {
	return &parameter.Spec{Name: p.Name, Default: strconv.FormatInt(p.Default, 10), Level: call.LevelProduction, Check: p.check,
		Usage: "number", Help: fmt.Sprintf("%s; from %d to %d", p.Help, p.Min, p.Max)}
}

func (p IntegerParameter) check(value string) (string, error) {
	n, ok := number.ParseInt([]byte(value))
	if !ok {
		return "", ErrInvalidValue(p.Name)
	}
	if n < p.Min || n > p.Max {
		return "", ErrOutOfRange(p.Name, fmt.Sprintf("[%d, %d]", p.Min, p.Max))
	}
	return value, nil
}

// A parameterError is one of RedisBloom's reasons for rejecting a value in CONFIG SET.
type parameterError string

func (e parameterError) Error() string { return string(e) }

// ErrInvalidValue returns the error for a value of a parameter that is not a number.
func ErrInvalidValue(name string) error { return parameterError("Invalid value for `" + name + "`") }

// ErrOutOfRange returns the error for a value of a parameter that is outside an interval.
func ErrOutOfRange(name, interval string) error {
	return parameterError("Value for `" + name + "` must be in the range " + interval)
}
