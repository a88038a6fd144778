// Package rollout implements `redraft unblock-rollout`, which the Helm chart runs as a Job.
//
// Without the feature gate MaxUnavailableStatefulSet, Kubernetes updates the pods of a StatefulSet strictly from the last to the first,
// and waits for each to become ready. A node is never ready on its own, so if a mistake has broken all pods, the corrected version gets no
// further than the last pod. And if the first pod is broken, the last one is not safe to stop. The subcommand does what the gate would do:
// it deletes the pods that are both outdated and not ready, and Kubernetes creates them anew.
package rollout

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
)

// retryPause is the time between two attempts.
const retryPause = time.Second

// Command returns the subcommand.
func Command(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "unblock-rollout", Usage: "STATEFULSET", MaxArgs: 1,
		Summary: "in Kubernetes, replace the pods that are outdated and not ready",
		Details: "The Helm chart runs this subcommand as a Job if you upgrade while a pod is not ready. It needs a service account that may " +
			"get the StatefulSet, and get and delete its pods.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			account := flags.String("service-account", "/var/run/secrets/kubernetes.io/serviceaccount",
				"`directory` with the files token, namespace and ca.crt")
			timeout := flags.Duration("timeout", time.Minute, "how long to keep trying")
			return func(args []string) error {
				if len(args) == 0 {
					return errors.New("no StatefulSet given")
				}
				api, err := newAPI(env, *account)
				if err != nil {
					return err
				}
				defer api.http.CloseIdleConnections()
				return retry(env, *timeout, func(ctx context.Context) error { return unblock(ctx, env, api, args[0]) })
			}
		},
	}
}

// retry calls attempt until it succeeds or the time is up. Even a denial may be temporary, because the Role is as new as the Job.
func retry(env *cli.Env, timeout time.Duration, attempt func(context.Context) error) error {
	end := time.Now().Add(timeout)
	for {
		err := attempt(env.Context)
		if err == nil || !time.Now().Before(end) {
			return err
		}
		awake := env.Sleep(retryPause)
		if !awake {
			return err
		}
	}
}

// unblock deletes the pods of a StatefulSet that are outdated and not ready.
func unblock(ctx context.Context, env *cli.Env, api *api, name string) error {
	set, err := api.statefulSet(ctx, name)
	if err != nil {
		return err
	}
	if set.Status.ObservedGeneration < set.Metadata.Generation || set.Status.UpdateRevision == "" {
		return fmt.Errorf("the controller has not yet seen the latest change of the StatefulSet %s", name)
	}
	for ordinal := range set.Spec.Replicas {
		p, err := api.pod(ctx, fmt.Sprint(name, "-", ordinal))
		if err == nil && p.isStuck(set.Status.UpdateRevision) {
			env.Printf("deleting %s, which is outdated and not ready\n", p.Metadata.Name)
			err = api.deletePod(ctx, p)
		}
		if err != nil && !errors.Is(err, errNotFound) {
			return err
		}
	}
	env.Printf("no outdated pod blocks the rollout of %s\n", name)
	return nil
}
