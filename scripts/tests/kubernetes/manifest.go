package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
)

// These types are the part of the Kubernetes API that the chart uses. The API server has filled in the defaults. Fields that matter only to
// the scheduler, or to people, have the type unused.
type unused = any

type meta struct {
	Name, Namespace, UID string
	Labels, Annotations  map[string]string
	DeletionTimestamp    string
	OwnerReferences      []struct{ Kind, Name string }
}

// A claim is a PersistentVolumeClaim.
type claim struct {
	Metadata meta
	Spec     struct {
		StorageClassName, VolumeName string
		Resources                    struct{ Requests struct{ Storage string } }
	}
	Status struct{ Phase string }
}

type service struct {
	Metadata meta
	Spec     struct {
		ClusterIP                string
		PublishNotReadyAddresses bool
		Selector                 map[string]string
		Ports                    []servicePort
	}
}

func (s *service) headless() bool { return s.Spec.ClusterIP == "None" }

type servicePort struct {
	Name       string
	Port       int
	TargetPort any // a number, or the name of a container's port
	Protocol   string
}

// stored is a ConfigMap or a Secret.
type stored struct {
	Kind      string
	Metadata  meta
	Immutable bool
	Data      map[string]string
}

// values returns what an application reads.
func (s *stored) values() (map[string]string, error) {
	if s.Kind != "Secret" {
		return s.Data, nil
	}
	all := map[string]string{}
	for key, text := range s.Data {
		value, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %s: %w", s.Kind, s.Metadata.Name, key, err)
		}
		all[key] = string(value)
	}
	return all, nil
}

type podObject struct {
	Metadata meta
	Spec     podSpec
}

// UnmarshalJSON rejects unknown fields, so that the stand-in never silently ignores a part of a pod.
func (s *podSpec) UnmarshalJSON(text []byte) error {
	type plain podSpec
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode((*plain)(s))
}

type podSpec struct {
	Subdomain                     string
	Containers                    []container
	Volumes                       []volume
	RestartPolicy                 string
	TerminationGracePeriodSeconds int
	EnableServiceLinks            *bool
	SecurityContext               struct {
		RunAsUser           *int
		RunAsGroup          *int
		RunAsNonRoot        bool
		FSGroup             *int
		FSGroupChangePolicy unused
		SeccompProfile      unused
	}

	Hostname, NodeName, SchedulerName, DNSPolicy, Priority, PreemptionPolicy unused
	ServiceAccount, ServiceAccountName                                       unused
	AutomountServiceAccountToken                                             unused
	ImagePullSecrets                                                         unused
	Affinity                                                                 unused
	NodeSelector                                                             unused
	Tolerations                                                              unused
	TopologySpreadConstraints                                                unused
	PriorityClassName                                                        unused
}

type container struct {
	Name           string
	Image          string
	Args           []string
	Env            []variable
	EnvFrom        []envSource
	VolumeMounts   []volumeMount
	ReadinessProbe *probe
	LivenessProbe  *probe
	Ports          []struct {
		Name          string
		ContainerPort int
		Protocol      string
	}
	SecurityContext struct {
		ReadOnlyRootFilesystem   bool
		AllowPrivilegeEscalation *bool
		Capabilities             unused
		SeccompProfile           unused
	}

	TerminationMessagePath, TerminationMessagePolicy unused
	ImagePullPolicy                                  unused
	Resources                                        unused
}

type variable struct {
	Name      string
	Value     string
	ValueFrom *struct {
		FieldRef        *fieldRef
		ConfigMapKeyRef *keyRef
		SecretKeyRef    *keyRef
	}
}

type fieldRef struct {
	APIVersion string
	FieldPath  string
}

type keyRef struct {
	Name     string
	Key      string
	Optional bool
}

type envSource struct {
	Prefix       string
	ConfigMapRef *sourceRef
	SecretRef    *sourceRef
}

type sourceRef struct {
	Name     string
	Optional bool
}

type volumeMount struct {
	Name      string
	MountPath string
	ReadOnly  bool
}

type volume struct {
	Name                  string
	Secret                *projection
	ConfigMap             *projection
	PersistentVolumeClaim *struct {
		ClaimName string
		volume    string // that the claim is bound to
	}
	EmptyDir *struct {
		Medium    unused
		SizeLimit unused
	}
	Projected *struct {
		DefaultMode int
		Sources     []struct {
			Secret projection
		}
	}
}

// A projection is the files that a volume has of a Secret or a ConfigMap.
type projection struct {
	Name        string // of a ConfigMap, or in a projected volume
	SecretName  string // of a Secret
	DefaultMode int
	Items       []struct {
		Key  string
		Path string
	}
}

type probe struct {
	PeriodSeconds    int
	TimeoutSeconds   int
	SuccessThreshold int
	FailureThreshold int
	HTTPGet          *struct {
		Scheme string
		Port   any
		Path   string
	}
	TCPSocket *struct {
		Port any
	}
}
