package databases

import (
	"fmt"
	"slices"
	"strings"
)

// staff is a hand-made group that no step deletes.
const staff = "group:staff"

// A handWrite is a command, with what it claims to do.
type handWrite struct {
	line string
	// If the command succeeds, all of adds exist, and nothing that removes selects.
	adds    []fact
	removes func(fact) bool
	// names is the record that it removes, which need not exist.
	names fact
	// These select what else it can change.
	mayAdd, mayRemove func(fact) bool
	outcome           writeOutcome
}

type writeOutcome int

const (
	failsOnlyForMappedRecords writeOutcome = iota
	mustSucceed
	mayFail
)

func selects(selection func(fact) bool, f fact) bool { return selection != nil && selection(f) }

func (w handWrite) canAdd(f fact) bool { return slices.Contains(w.adds, f) || selects(w.mayAdd, f) }

func (w handWrite) canRemove(f fact) bool { return selects(w.removes, f) || selects(w.mayRemove, f) }

func adding(line string, f fact) handWrite { return handWrite{line: line, adds: []fact{f}} }

func removing(line string, f fact) handWrite {
	return handWrite{line: line, names: f, removes: func(other fact) bool { return other == f }}
}

func granting(f fact) handWrite {
	return adding(fmt.Sprintf("grant %s --role %s --on %s", f.who, f.name, f.on), f)
}

func revoking(f fact) handWrite {
	return removing(fmt.Sprintf("revoke %s --role %s --on %s --yes", f.who, f.name, f.on), f)
}

// naming replaces the name that a resource or principal has.
func naming(line string, f fact) handWrite {
	w := adding(line+" "+f.name, f)
	w.mayRemove = func(other fact) bool { return other.kind == "name" && other.who == f.who && other.on == f.on }
	return w
}

// deleting removes a role or group with all that names it. It fails if there is none.
func deleting(line string, f fact) handWrite {
	removes := func(other fact) bool { return other.name == f.name || other.who == f.name }
	return handWrite{line: line + " --yes " + f.name, removes: removes, outcome: mayFail}
}

// handWrites draw a call of each command that changes records directly.
var handWrites = map[string]func(*writersRun) handWrite{
	"grant":  func(r *writersRun) handWrite { return granting(r.newGrant()) },
	"revoke": func(r *writersRun) handWrite { return revoking(r.existing(r.newGrant())) },
	"import": func(r *writersRun) handWrite {
		f := r.newGrant()
		return adding("import --yes "+r.csv(fmt.Sprintf("principal,resource,role\n%s,%s,%s\n", f.who, f.on, f.name)), f)
	},
	"apply": func(r *writersRun) handWrite {
		f := r.newGrant()
		policy := fmt.Sprintf("{owns: [{exactly: %[1]s}], grants: {%[1]s: {%[2]q: %[3]s}}}", f.on, f.who, f.name)
		w := adding("apply --yes -f "+r.file(policy), f)
		w.mayRemove = func(other fact) bool { return other.kind == "grant" && other.who == f.who && other.on == f.on }
		return w
	},
	"stop": func(r *writersRun) handWrite {
		f := r.existingIfMapped(r.newStop())
		return adding(fmt.Sprintf("stop %s --on %s --yes", f.who, f.on), f)
	},
	"start": func(r *writersRun) handWrite {
		f := r.existing(r.newStop())
		return removing(fmt.Sprintf("start %s --on %s", f.who, f.on), f)
	},
	"group create": func(r *writersRun) handWrite {
		name := r.newName("group:")
		tenant := r.tenant()
		return adding(fmt.Sprintf("group create %s --scope %s", name, tenant), fact{kind: "group", name: name + "@" + tenant})
	},
	"group delete": func(r *writersRun) handWrite {
		return deleting("group delete", r.existing(fact{kind: "group", name: "group:none"}))
	},
	"group add": func(r *writersRun) handWrite {
		f := r.existingIfMapped(fact{kind: "member", name: staff})
		f.who = r.user()
		return adding(fmt.Sprintf("group add %s %s", f.name, f.who), f)
	},
	"group remove": func(r *writersRun) handWrite {
		f := r.existing(fact{kind: "member", who: r.user(), name: staff})
		return removing(fmt.Sprintf("group remove %s %s --yes", f.name, f.who), f)
	},
	"role create": func(r *writersRun) handWrite {
		name := r.newName("team")
		tenant := r.tenant()
		return adding(fmt.Sprintf("role create %s --scope %s --permission read", name, tenant), fact{"role", "read", "", name + "@" + tenant})
	},
	"role update": func(r *writersRun) handWrite {
		f := r.existing(fact{kind: "role", name: "none"})
		f.who = "comment"
		w := adding("role update --yes --add-permission comment "+f.name, f)
		w.outcome = mayFail
		return w
	},
	"role delete": func(r *writersRun) handWrite {
		return deleting("role delete", r.existing(fact{kind: "role", name: "none"}))
	},
	"principal name": func(r *writersRun) handWrite {
		who := "service:1"
		if r.aimsAtMapping {
			who = r.user()
		}
		return naming("principal name "+who, fact{"name", who, "", r.newName("Name")})
	},
	"resource name": func(r *writersRun) handWrite {
		on := r.doc()
		if r.aimsAtMapping {
			on = r.tenant() + "/root"
		}
		return naming("resource name "+on, fact{"name", "", on, r.newName("Name")})
	},
	"principal remove": func(r *writersRun) handWrite {
		who := r.existing(fact{kind: "grant", who: "service:1"}).who
		if who == staff {
			who = "service:1"
		}
		return handWrite{
			line:      "principal remove --yes " + who,
			removes:   func(f fact) bool { return f.who == who && (f.kind == "grant" || f.kind == "member") },
			mayRemove: func(f fact) bool { return f.who == who && f.kind == "name" },
		}
	},
	"resource link": func(r *writersRun) handWrite {
		f := r.newLink()
		return adding(fmt.Sprintf("resource link %s --to %s --yes", f.on, f.name), f)
	},
	"resource unlink": func(r *writersRun) handWrite {
		f := r.existing(r.newLink())
		return removing(fmt.Sprintf("resource unlink %s --from %s --yes", f.on, f.name), f)
	},
	"resource close": func(r *writersRun) handWrite {
		f := r.existingIfMapped(fact{kind: "close", on: r.doc()})
		return adding("resource close --yes "+f.on, f)
	},
	"resource open": func(r *writersRun) handWrite {
		f := r.existing(fact{kind: "close", on: r.doc()})
		return removing("resource open --yes "+f.on, f)
	},
	"resource remove": func(r *writersRun) handWrite {
		on := r.existing(r.newGrant()).on
		return handWrite{
			line:      "resource remove --remove-stops --yes " + on,
			removes:   func(f fact) bool { return f.on == on && f.kind != "name" && f.kind != "close" },
			mayRemove: touching(on),
		}
	},
	"resource move": func(r *writersRun) handWrite {
		from := r.existing(r.newGrant()).on
		to := oneOf(r.random, r.doc(), r.tenant()+r.newName("/archive/"))
		return handWrite{
			line:      fmt.Sprintf("resource move --yes --leave-stops %s %s", from, to),
			removes:   func(f fact) bool { return f.on == from && f.kind == "grant" },
			mayAdd:    touching(to),
			mayRemove: func(f fact) bool { return touching(from)(f) || f.kind == "name" && f.on == to },
			outcome:   mayFail,
		}
	},
}

// touching selects the records on a resource, and the links to it.
func touching(resource string) func(fact) bool {
	return func(f fact) bool { return f.on == resource || f.name == resource }
}

func (r *writersRun) user() string   { return fmt.Sprint("user:", 1+r.random.IntN(4)) }
func (r *writersRun) tenant() string { return fmt.Sprint("/ws/", 1+r.random.IntN(3)) }

func (r *writersRun) doc() string {
	ws := 1 + r.random.IntN(3)
	return fmt.Sprintf("/ws/%d/doc/%d", ws, 10*ws+1+r.random.IntN(3))
}

// newName ends in a number that no row has.
func (r *writersRun) newName(prefix string) string {
	r.names++
	return fmt.Sprint(prefix, 100+r.names)
}

// newGrant is often one that another version owns.
func (r *writersRun) newGrant() fact {
	f := fact{"grant", oneOf(r.random, r.user(), r.user(), "service:1", staff), r.doc(), oneOf(r.random, "viewer", "editor")}
	if r.aimsAtMapping {
		f = r.existing(f)
		f.who = r.user()
	}
	return f
}

func (r *writersRun) newStop() fact { return fact{kind: "stop", who: r.user(), on: r.tenant()} }

func (r *writersRun) newLink() fact {
	doc := r.doc()
	return fact{"link", "", doc, mappedTenant(doc) + "/root"}
}

// existing returns a mapped or a hand-made record of the same kind as the one that it returns if there is none.
func (r *writersRun) existing(otherwise fact) fact {
	among := r.hand.certain
	if r.aimsAtMapping {
		among = r.yielded
	}
	candidates := slices.DeleteFunc(among.sorted(), func(f fact) bool {
		isFiller := strings.HasPrefix(f.who, "user:") && !slices.Contains(deployUsers[:4], f.who)
		isOfTeam := f.kind == "grant" && strings.Contains(f.who, "@")
		return f.kind != otherwise.kind || f.name == staff && f.kind == "group" || isFiller || isOfTeam
	})
	if len(candidates) == 0 {
		return otherwise
	}
	return oneOf(r.random, candidates...)
}

func (r *writersRun) existingIfMapped(otherwise fact) fact {
	if r.aimsAtMapping {
		return r.existing(otherwise)
	}
	return otherwise
}

// mayBeRejected reports whether a command names a mapped record. It can always remove a hand-made one.
func (r *writersRun) mayBeRejected(w handWrite) bool {
	if w.outcome != failsOnlyForMappedRecords {
		return w.outcome == mayFail
	}
	namesMapped := r.current.owns(w.names) && !r.hand.contains(w.names)
	return namesMapped || slices.ContainsFunc(w.adds, r.current.owns) || slices.ContainsFunc(r.yielded.sorted(), w.canRemove)
}

// byHand runs a command while remit has caught up, compares its effect with its claims, and adds that effect to the model.
func (r *writersRun) byHand(w handWrite) {
	r.t.Helper()
	var output string
	var succeeded bool
	r.eventually(func() error { // the patterns of the previous version can last until the relay's audit has ended
		output, succeeded = r.try(w.line)
		if !succeeded && !r.mayBeRejected(w) {
			return fmt.Errorf("remit %s names no mapped record, but fails: %s", w.line, output)
		}
		return nil
	})
	r.log = append(r.log, fmt.Sprintf("remit %s: %t: %.300s", w.line, succeeded, strings.TrimSpace(output)))
	before := r.inRemit
	r.inRemit, _ = r.storedWithPolicy()
	if succeeded {
		r.verifyClaims(w)
	}
	for f := range unionOf(before, r.inRemit) {
		r.noteEffect(w, f, before.contains(f))
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *writersRun) verifyClaims(w handWrite) {
	for _, f := range w.adds {
		if r.current.owns(f) {
			r.t.Errorf("remit %s is reported as done, but the mapping owns %v", w.line, f)
		} else if !r.inRemit.contains(f) {
			r.t.Errorf("remit %s is reported as done, but remit lacks %v", w.line, f)
		}
	}
	for f := range r.inRemit {
		if selects(w.removes, f) {
			r.t.Errorf("remit %s is reported as done, but remit still has %v", w.line, f)
		}
	}
}

func (r *writersRun) noteEffect(w handWrite, f fact, hasExisted bool) {
	exists := r.inRemit.contains(f)
	isAdded := exists && !hasExisted
	isRemoved := hasExisted && !exists
	switch {
	case isAdded && r.current.owns(f), isRemoved && r.yielded.contains(f):
		r.t.Errorf("a command has changed the mapped record %v: remit %s", f, w.line)
	case isAdded && !w.canAdd(f), isRemoved && !w.canRemove(f):
		r.t.Errorf("remit %s has changed %v, which it must leave alone", w.line, f)
	case isAdded:
		r.hand.certain[f] = 0
		r.everHandMade[f] = 0
	case isRemoved:
		r.hand.forget(f)
	case !f.isRestriction() || !r.yielded.contains(f):
	case w.canRemove(f) && r.hand.contains(f), w.canAdd(f) && !r.hand.certain.contains(f):
		delete(r.hand.certain, f)
		r.hand.uncertain[f] = 0
		r.everHandMade[f] = 0
	}
}
