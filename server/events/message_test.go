package events

import (
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
)

// Each field of a record's content shows in its message.
func TestMessagesHaveAllContent(t *testing.T) {
	var content fsm.Content
	var visit func(path string, v reflect.Value)
	visit = func(path string, v reflect.Value) {
		before := recordMessage(content)
		switch v.Kind() {
		case reflect.Struct:
			for i := range v.NumField() {
				visit(path+"."+v.Type().Field(i).Name, v.Field(i))
			}
			return
		case reflect.String:
			v.SetString(fsm.ID{1}.String()) // Like must start with an ID
		case reflect.Bool:
			v.SetBool(true)
		case reflect.Array:
			v.Index(0).SetUint(1)
		default:
			v.SetInt(1)
		}
		if proto.Equal(recordMessage(content), before) {
			t.Errorf("recordMessage omits %s", path)
		}
	}
	visit("Content", reflect.ValueOf(&content).Elem())
}
