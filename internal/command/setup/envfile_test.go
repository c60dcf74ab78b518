package setup

import "testing"

func TestEnvFileKeepsEdits(t *testing.T) {
	for _, c := range []struct{ text, value, want string }{
		{"A=1\nKEY=old\nB=2\n", "old", "A=1\nKEY=new\nB=2\n"},
		{"# note\r\nKEY=old\r\nB=2\r\n", "old", "# note\r\nKEY=new\r\nB=2\r\n"},
		{`KEY="o # \"ld" # why`, `o # "ld`, `KEY="new" # why`},
		{"  export KEY='old'\n", "old", "  export KEY='new'\n"},
		{`KEY='it'\''s'`, "it's", "KEY='new'"},
		{"KEY=a, b \n", "a, b", "KEY=new \n"},
		{"KEY=a,\\\nb\nB=2\n", "a,b", "KEY=new\nB=2\n"},
		{"KEY=first\nKEY=last\n", "last", "KEY=new\nKEY=new\n"},
		{"KEY=\nB=2\n", "", "KEY=new\nB=2\n"},
		{"#KEY=old\r\nKEY_FILE=x", "", "#KEY=old\r\nKEY_FILE=x\r\nKEY=new\r\n"},
		{"", "", "KEY=new\n"},
	} {
		if got := envFile(c.text).get("KEY"); got != c.value {
			t.Errorf("%q has the value %q, want %q", c.text, got, c.value)
		}
		if got := envFile(c.text).set("KEY", "new"); string(got) != c.want {
			t.Errorf("%q becomes %q, want %q", c.text, got, c.want)
		}
	}
}
