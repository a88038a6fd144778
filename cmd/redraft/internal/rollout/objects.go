package rollout

// This file has the few fields of Kubernetes' objects that the subcommand needs. Kubernetes' own client would double the size of the program.

type metadata struct {
	Name              string
	ResourceVersion   string
	Generation        int64
	Labels            map[string]string
	DeletionTimestamp string // empty unless the object is being deleted
}

type statefulSet struct {
	Metadata metadata
	Spec     struct{ Replicas int }
	Status   struct {
		ObservedGeneration int64
		UpdateRevision     string // the revision of the current pod template
	}
}

type pod struct {
	Metadata metadata
	Status   struct {
		Conditions []struct{ Type, Status string }
	}
}

// isStuck reports whether the pod is not ready, has another revision than the given one, and is not being deleted yet.
func (p *pod) isStuck(revision string) bool {
	for _, c := range p.Status.Conditions {
		if c.Type == "Ready" && c.Status == "True" {
			return false
		}
	}
	return p.Metadata.Labels["controller-revision-hash"] != revision && p.Metadata.DeletionTimestamp == ""
}
