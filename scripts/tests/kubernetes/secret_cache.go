package main

// A kubelet stops watching an immutable Secret, and keeps its copy for as long as any of its pods uses it. So even a new pod can get the
// content of a Secret that has been replaced.

// mountedValues returns what a pod's volume gets of a Secret or a ConfigMap.
func (p *pod) mountedValues(kind, name string) (map[string]string, error) {
	if cached := p.cluster.useImmutable(p, kind+"/"+name); cached != nil {
		return cached.values()
	}
	return p.cluster.values(kind, name, false)
}

// useImmutable returns the kubelet's copy of an immutable object, or nil, and notes that the pod uses it.
func (c *cluster) useImmutable(p *pod, key string) *stored {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := c.stored[key]
	for _, other := range c.pods {
		if cached := other.immutable[key]; cached != nil {
			found = cached
		}
	}
	if found == nil || !found.Immutable {
		return nil
	}
	p.immutable[key] = found
	return found
}
