package transfer

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A qualifier is a column that can say that a row does not mean "grant this now". Exports of other systems have many, under any name, so
// every column that no field takes is examined. An inactive row is left out. A row that may mean less than a grant is rejected.
type qualifier struct {
	place int
	name  string
	kind  field
}

func (q qualifier) String() string {
	if q.name == "" {
		return fmt.Sprintf("column %d", q.place+1)
	}
	return "the column " + quoted(q.name)
}

// The kinds of qualifiers.
const (
	effect   field = "effect"   // allow or deny
	state    field = "status"   // active or not
	disabled field = "disabled" // yes, or since when
	from     field = "from"     // when the access starts

	mark           field = "mark" // a status that is only ever set in active rows
	condition      field = "condition"
	likeExpiry     field = "like an expiry"  // by its name
	dated          field = "dated"           // has dates that may be expiries, perhaps among other text
	accountControl field = "account control" // Active Directory's flags
	reach          field = "reach"           // whether it applies below its resource
	kindOfWho      field = "kind"            // whether the principal is a user or a group
	unknown        field = "unknown"         // has words such as Deny or Disabled, which may be about the grant
	harmless       field = "harmless"
)

// namedQualifiers are the kinds that --column can name.
var namedQualifiers = []field{from, effect, state, disabled}

// These match bare names of columns.
var (
	effectName = lazyregexp.New(`^(policy|rule|permission|access)?(effect|eft)$|^(accesscontrol|ace)type$|^(allow|permit)(or)?deny$`)
	statusName = lazyregexp.New(`^(is|access|role|grant|assignment|member(ship)?|permission|account|user|employ(ee|ment)|login|approval|invit(e|ation)|request)*` +
		`(status|active|enabled|approved|granted|allow(ed)?|valid|hasaccess|aktiv|(non|not|un)(b?locked|expired|disabled|deleted))(flag|yn)?$`)
	answerName   = lazyregexp.New(`^(is|has)?(access|value|assigned|selected|checked|actif|activo|ativo|attivo|actief)$`)
	disabledName = lazyregexp.New(
		`disabled|deleted|suspend|locked|block(credential|signin)|revoked|revocation|inactive|deactivat|archived|terminat|expired|^(is)?deny$|denied|banned|` +
			`removed|offboarded|departed|resigned|^(is|has)?(left|leaver)(on|at|company)?$|gesperrt|deaktiviert`)
	startName = lazyregexp.New(timeOwner +
		`(start(s|ing)?|begins?|from|(valid|active|effective)(from|since)|effective|notbefore|activation|hire|gültig(ab|von)|beginn|startdatum)` + timeFormat)
	conditionName  = lazyregexp.New(`^(access|role|grant|assignment|policy|binding)?(conditions?(expression|title|name)?|caveat(name)?|if|except(ions?)?|notactions?)$`)
	likeExpiryName = lazyregexp.New(`expir|until|validto|validity|ttl$|duration|lastday|lastworkingday|(leav(e|ing)|exit|offboarding)date|ablauf`)
	reachName      = lazyregexp.New(`^(inheritanceflags|propagationflags|appliesto|applyto|(is)?recursive|propagate)$`)
	anyKindName    = lazyregexp.New(`^(object|entity|odata)?(type|class|kind)$`) // may be that of the resource
	kindName       = lazyregexp.New(`^(principal|object|member|subject|identity|grantee|trustee|assignee|account|user|entity|odata)?(type|class|kind)$|^grantedto$`)

	// notAccess matches columns about something else that can be disabled or expire, names of people, and when a record was written or used.
	notAccess = lazyregexp.New(`password|pwd|mfa|2fa|2sv|(two|multi)factor|twostep|inherit|notif|verif|licen[sc]e|token|accesskey|apikey|certificate|` +
		`credentials(non)?expir|session|version|birth|^(training|course|payment|invoice|manager)(status)?$|^(first|last|given|family|middle|sur)name$|` +
		`^(when|date)?(created?|creation|(last)?(updated?|modified|changed)|last(log[io]n|signin|seen|used|activ(e|ity)))` + timeFormat)
	// notState matches those that only describe a state.
	notState = lazyregexp.New(`(by|reason|count)$|days`)
)

// These match the words of a name, where a part of a word would mislead: Associate has sso in it, and Sender end.
var (
	notAccessWord = lazyregexp.New(`\b(sso|certs?)\b`)
	// notExpiry matches columns whose dates in the future are reminders.
	notExpiry = lazyregexp.New(`review|audit|training|^next|\bdue\b|anniversary|probation`)
	endWord   = lazyregexp.New(`\b(end(s|ed|ing)?|exp|thru|through|till|finish|stop|departure|bis|ende|fin|fine|fim|hasta|scadenza|vencimiento|caducidad)\b|` +
		`end(date|time)$|^(date |period |contract )?to$|einddatum|slutdat|austritt|befrist`)
)

// What cells say, in lower case.
var (
	yesWords    = []string{"true", "t", "yes", "y", "1", "1.0", "x", "on", "✓", "✔", "✔️", "☑", "✅", "●", "ja", "wahr", "oui", "vrai", "sí", "si"}
	noWords     = []string{"false", "f", "no", "n", "0", "0.0", "off", "✗", "✘", "❌", "nein", "falsch", "non", "faux"}
	allowWords  = []string{"allow", "allowed", "permit", "permitted", "grant", "granted", "accessallowed", "zulassen"}
	denyWords   = []string{"deny", "denied", "forbid", "forbidden", "disallow", "prohibit", "accessdenied", "no access", "verweigern"}
	activeWords = []string{
		"active", "activated", "enabled", "approved", "accepted", "assigned", "provisioned", "confirmed", "current", "employed", "valid", "ok", "open",
		"full-time", "full time", "part-time", "part time", "permanent", "regular", "employee", "staff", "contractor", "intern", "guest", "external", "internal",
		"verified", "registered", "live", "online", "offline", "success", "succeeded",
		"member", "normal", "approve", "keep", "retain", "maintain", "certify", "certified", "aktiv", "actif", "activo", "ativo", "attivo", "actief",
	}
	inactiveWords = []string{
		"inactive", "not active", "disabled", "deactivated", "deprovisioned", "suspended", "locked", "locked out", "locked_out", "blocked", "banned",
		"revoked", "revoke", "removed", "remove", "deleted", "archived", "expired", "terminated", "offboarded", "resigned", "rejected", "declined",
		"pending", "pending approval", "pending_approval", "invited", "requested", "staged", "eligible",
		"inaktiv", "deaktiviert", "gesperrt", "inactif", "désactivé", "inactivo", "inativo",
	}
	groupWords = []string{"group", "team", "security group", "securitygroup", "#microsoft.graph.group"}
	userWords  = []string{
		"user", "person", "member", "guest", "serviceprincipal", "service principal", "serviceaccount", "service account", "service", "managedidentity",
		"computer", "contact", "unknown", "#microsoft.graph.user",
	}
	// endedWords say the same in a column for the status, and may mean anything elsewhere.
	endedWords = []string{"left", "former", "retired", "ended", "closed", "cancelled", "canceled", "draft", "scheduled", "withdrawn", "invalid"}
)

// isOneOf reports whether a cell is a word of some lists, in upper or lower case.
func isOneOf(cell string, lists ...[]string) bool {
	if len(cell) > len("#microsoft.graph.group") {
		return false
	}
	cell = strings.ToLower(cell)
	return slices.ContainsFunc(lists, func(words []string) bool { return slices.Contains(words, cell) })
}

// maxNamed is how many columns a spreadsheet has. Those after them are classified by their values alone, since matching names is slow.
const maxNamed = 16384

// qualifiersOf returns the columns that flags name as qualifiers, and those that no field takes.
func (r *reader) qualifiersOf(rows []table.Row) (all []qualifier) {
	for _, f := range namedQualifiers {
		for _, place := range r.places[f] {
			all = append(all, qualifier{place: place, name: r.header[place], kind: f})
		}
	}
	for _, place := range r.others {
		name := r.header[place]
		if place >= maxNamed {
			name = ""
		}
		kind := r.kindOf(name, func(is func(cell string) bool) bool {
			return slices.ContainsFunc(rows, func(row table.Row) bool { return row.Problem == "" && row.Cells[place] != "" && is(row.Cells[place]) })
		})
		if kind == kindOfWho {
			r.kinds = append(r.kinds, place)
		}
		if kind != harmless {
			all = append(all, qualifier{place: place, name: r.header[place], kind: kind})
		} else if r.header[place] != "" {
			r.unused = append(r.unused, r.header[place])
		}
	}
	return all
}

// kindOf tells the kind of a column by its name, and else by its values. some reports whether a cell that is not empty passes a test.
func (r *reader) kindOf(column string, some func(is func(cell string) bool) bool) field {
	if !some(func(string) bool { return true }) {
		return harmless
	}
	has := func(words ...[]string) bool { return some(func(cell string) bool { return isOneOf(cell, words...) }) }
	hasOnly := func(words ...[]string) bool { return !some(func(cell string) bool { return !isOneOf(cell, words...) }) }
	name, words := bare(column), wordsOf(column)
	switch {
	case reachName.MatchString(name):
		return reach
	case isAboutOther(column):
		return harmless
	case kindName.MatchString(name) && has(groupWords) && (!anyKindName.MatchString(name) || hasOnly(groupWords, userWords)):
		return kindOfWho
	case effectName.MatchString(name):
		return effect
	case statusName.MatchString(name):
		if !strings.Contains(name, "status") && has(yesWords) {
			return mark
		}
		return state
	case answerName.MatchString(name) && has(noWords) && hasOnly(yesWords, noWords):
		return state
	case disabledName.MatchString(name) && !notState.MatchString(name):
		return disabled
	case startName.MatchString(name) && (name != "from" || some(isDate)): // not a sender
		return from
	case conditionName.MatchString(name):
		return condition
	case name == "useraccountcontrol":
		return accountControl
	case name == "state" && has(inactiveWords, []string{"active"}): // not that of an address
		return state
	case !notExpiry.MatchString(words) && likeExpiryName.MatchString(name):
		return likeExpiry
	case !notExpiry.MatchString(words) && (endWord.MatchString(words) && some(isDate) || some(r.isFutureDate)):
		return dated
	case has(denyWords, inactiveWords), name == "access" && has(noWords, []string{"none"}):
		return unknown
	}
	return harmless
}

// isAboutOther reports whether the name of a column shows that it says nothing about the access.
func isAboutOther(column string) bool {
	return notAccess.MatchString(bare(column)) || notAccessWord.MatchString(wordsOf(column))
}

// Why a row is left out.
const (
	hasExpired  = "expired"
	isInactive  = "inactive"
	startsLater = "starts later"
)

// qualify returns why a row is left out, or why it is wrong, or neither if the column has nothing against it.
func (r *reader) qualify(q qualifier, row table.Row) (leftOut, cause string) {
	cell := row.Cells[q.place]
	if cell == "" && q.kind != mark {
		return "", ""
	}
	says := func(meaning, instead string) string {
		if q.name == "" {
			return fmt.Sprintf("%s %s: give the column a name", q, meaning)
		}
		return fmt.Sprintf("%s %s: %s; %s would import every row regardless of its value", q, meaning, instead, ignoring(q.name))
	}
	naming := func(f field) string { return "--column " + cli.ShellWord(string(f)+"="+q.name) }
	if why := row.Unreadable[q.place]; why != "" && q.kind != unknown {
		return "", fmt.Sprintf("%s %s", q, why)
	}
	if q.kind != disabled && isOneOf(cell, denyWords) || q.kind == effect && isOneOf(cell, noWords) ||
		q.kind == unknown && bare(q.name) == "access" && isOneOf(cell, noWords, []string{"none"}) {
		return "", fmt.Sprintf("%s contains %s, but remit has no deny rules: delete the row, and check that no other row or group gives that access", q, quoted(cell))
	}
	switch q.kind {
	case effect:
		if !isOneOf(cell, allowWords, yesWords) {
			return "", says("contains "+quoted(cell)+", which is neither allow nor deny", "correct it")
		}
	case state, mark:
		if cell == "" || isOneOf(cell, inactiveWords, endedWords, noWords) {
			return isInactive, ""
		} else if !isOneOf(cell, activeWords, allowWords, yesWords) {
			return "", says("contains "+quoted(cell)+", which is not a recognised status", "use active or inactive, or skip such rows with --skip-bad")
		}
	case disabled:
		if isOneOf(cell, noWords, activeWords) || isNever(cell) || zeroTime.MatchString(cell) {
			break
		} else if isOneOf(cell, yesWords, inactiveWords, denyWords) {
			return isInactive, ""
		} else if isFuture, err := r.isLater(cell); err != nil {
			return "", says("contains "+quoted(cell)+", which is not yes, no or an unambiguous date", "correct it")
		} else if !isFuture {
			return isInactive, ""
		}
		return "", says("has a date in the future", "use it as the expiry with "+naming(until))
	case from:
		if isFuture, err := r.isLater(cell); isFuture {
			return startsLater, ""
		} else if err != nil && !isOneOf(cell, noStartWords) {
			return "", says("is read as the start date, but "+err.Error(), "correct it")
		}
	case condition:
		if !isOneOf(cell, noWords, emptyWords) {
			return "", says("restricts the grant, which a table cannot express", "grant a role that has the condition")
		}
	case reach:
		if text := strings.ToLower(cell); isOneOf(cell, noWords) || strings.Contains(text, "only") || strings.Contains(text, "nopropagate") ||
			text == "none" && bare(q.name) == "inheritanceflags" {
			return "", says("contains "+quoted(cell)+", but a grant applies to its resource and everything below it", "skip such rows with --skip-bad")
		}
	case accountControl:
		const accountDisable = 2
		if flags, err := strconv.ParseUint(cell, 10, 32); err == nil && flags&accountDisable != 0 || strings.Contains(strings.ToLower(cell), "disable") {
			return isInactive, ""
		}
	case likeExpiry, dated, unknown:
		if isOneOf(cell, inactiveWords) {
			return "", says("contains "+quoted(cell), "skip such rows with "+naming(state))
		} else if (q.kind == likeExpiry && !isOneOf(cell, noWords) || q.kind == dated && (isDate(cell) || r.isFutureDate(cell))) && !isNever(cell) {
			return "", says("may contain an expiry or a start date", "choose "+naming(until)+" or "+naming(from))
		}
	}
	return "", ""
}

// overruled warns about the rows that an ignored column would have kept out.
func overruled(t *table.Table, ignored []string) (warnings []string) {
	for _, name := range ignored {
		for _, place := range placesOf(t.Columns, name) {
			var lines []int
			word := ""
			for _, row := range t.Rows {
				if row.Problem == "" && isOneOf(row.Cells[place], denyWords, inactiveWords) {
					lines, word = append(lines, row.Line), cmp.Or(word, row.Cells[place])
				}
			}
			if len(lines) > 0 && !isAboutOther(name) {
				warnings = append(warnings, fmt.Sprintf("%s: the ignored column %s contains %s or similar, but these rows are imported", places(t.Place(), lines), quoted(name), quoted(word)))
			}
		}
	}
	return warnings
}

// emptyWords are what exports write for no value, and noStartWords what they write for access that has no start.
var (
	emptyWords   = []string{"null", `\n`, "none", "nil", "nan", "nat", "n/a", "-", "–", "—", "{}", "[]"}
	noStartWords = append([]string{"now", "immediately", "always", "-infinity"}, emptyWords...)
)
