package journal

const MaxIndexFactor = maxIndexFactor

// InferredCalls has this package's copies of fsm's kinds of commands.
var InferredCalls = map[string]Kind{
	"RemovePrincipal": callRemovePrincipal, "RemoveResource": callRemoveResource, "MoveResource": callMoveResource, "Push": callPush,
}

// DataOf returns the encoded entry.
func DataOf(e StoredEntry) []byte { return e.record.Data }
