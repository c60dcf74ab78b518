package main

import (
	"fmt"
	"maps"
	"strings"
)

// An environment is the variables of a container, made in the order of Kubernetes: what services are called,
// envFrom, then env, where each may use those before it.
type environment map[string]string

// expand replaces $(NAME) by the variable. What is unknown stays as it is, and $$ is a dollar.
func (e environment) expand(text string) string {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, "$")
		out.WriteString(before)
		if !found {
			return out.String()
		}
		name, rest, closed := strings.Cut(after, ")")
		switch {
		case strings.HasPrefix(after, "$"):
			out.WriteString("$")
			text = after[1:]
		case strings.HasPrefix(after, "(") && closed:
			if value, ok := e[name[1:]]; ok {
				out.WriteString(value)
			} else {
				out.WriteString("$" + name + ")")
			}
			text = rest
		default:
			out.WriteString("$")
			text = after
		}
	}
}

func (e environment) list() []string {
	var all []string
	for name, value := range e {
		all = append(all, name+"="+value)
	}
	return all
}

// serviceLinks are the variables that name the services of the namespace.
func serviceLinks(services []*service) environment {
	e := environment{}
	for _, s := range services {
		address := s.Spec.ClusterIP
		if s.headless() || len(s.Spec.Ports) == 0 {
			continue
		}
		name := strings.ToUpper(strings.ReplaceAll(s.Metadata.Name, "-", "_"))
		e[name+"_SERVICE_HOST"] = address
		e[name+"_SERVICE_PORT"] = fmt.Sprint(s.Spec.Ports[0].Port)
		e[name+"_PORT"] = fmt.Sprintf("tcp://%s:%d", address, s.Spec.Ports[0].Port)
		for _, port := range s.Spec.Ports {
			if port.Name != "" {
				e[name+"_SERVICE_PORT_"+strings.ToUpper(strings.ReplaceAll(port.Name, "-", "_"))] = fmt.Sprint(port.Port)
			}
			prefix := fmt.Sprintf("%s_PORT_%d_TCP", name, port.Port)
			e[prefix] = fmt.Sprintf("tcp://%s:%d", address, port.Port)
			e[prefix+"_PROTO"], e[prefix+"_PORT"], e[prefix+"_ADDR"] = "tcp", fmt.Sprint(port.Port), address
		}
	}
	return e
}

// field is what a fieldRef says of a pod.
func (p *pod) field(path string) (string, error) {
	switch path {
	case "metadata.name":
		return p.name, nil
	case "metadata.namespace":
		return namespace, nil
	case "status.podIP":
		return p.address, nil
	}
	return "", fmt.Errorf("the stand-in does not know the field %s", path)
}

// environment makes the variables of a container. It fails as long as something is missing that they need.
func (p *pod) environment(c *container) (environment, error) {
	links, e := environment{}, environment{}
	if enabled := p.Spec.EnableServiceLinks; enabled == nil || *enabled {
		links = p.cluster.serviceLinks()
	}
	for _, from := range c.EnvFrom {
		kind, source := "ConfigMap", from.ConfigMapRef
		if source == nil {
			kind, source = "Secret", from.SecretRef
		}
		values, err := p.cluster.values(kind, source.Name, source.Optional)
		if err != nil {
			return nil, err
		}
		for key, value := range values {
			e[from.Prefix+key] = value
		}
	}
	for _, v := range c.Env {
		value, err := p.value(v, e, links)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", v.Name, err)
		}
		if value != nil {
			e[v.Name] = *value
		}
	}
	maps.Copy(links, e)
	return links, nil
}

// value returns nothing if the variable has an optional source that is missing.
func (p *pod) value(v variable, e, links environment) (*string, error) {
	if v.ValueFrom == nil {
		all := maps.Clone(links)
		maps.Copy(all, e)
		value := all.expand(v.Value)
		return &value, nil
	}
	if ref := v.ValueFrom.FieldRef; ref != nil {
		value, err := p.field(ref.FieldPath)
		return &value, err
	}
	kind, ref := "ConfigMap", v.ValueFrom.ConfigMapKeyRef
	if ref == nil {
		kind, ref = "Secret", v.ValueFrom.SecretKeyRef
	}
	if ref == nil {
		return nil, fmt.Errorf("it has no source that the stand-in knows")
	}
	values, err := p.cluster.values(kind, ref.Name, ref.Optional)
	if err != nil {
		return nil, err
	}
	value, ok := values[ref.Key]
	if !ok && !ref.Optional {
		return nil, fmt.Errorf("%s %s has no key %q", kind, ref.Name, ref.Key)
	} else if !ok {
		return nil, nil
	}
	return &value, nil
}
