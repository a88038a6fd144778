// Package health answers the questions of probes and operators. Should clients use this node? Can it be stopped now? Can a member be
// removed? The answer is nil, or an error with a sentence for an operator.
package health
