package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestHooksKeepTheirOrderAndSettings(t *testing.T) {
	const at = "Deployment/a " + app
	p := converts(t, `a: {image: a, pre_stop: [{command: [flush, now], privileged: true}],
  post_start: [{command: "chown -R 1 /data", user: root}, {command: warm, working_dir: /srv, environment: {A: "1", B: ""}}]}`,
		map[string]string{
			at + "postStart.hook-01.command": `["chown","-R","1","/data"]`, at + "postStart.hook-01.user": `"root"`,
			at + "postStart.hook-02.workdir": `"/srv"`, at + "postStart.hook-02.env.A": `"1"`, at + "postStart.hook-02.env.B": `""`,
			at + "preStop.hook-01.command": `["flush","now"]`,
		})
	if omitted := fmt.Sprint(p.Omitted); len(p.Omitted) != 1 || !strings.Contains(omitted, "pre_stop.privileged") {
		t.Errorf("it omits %s, want only pre_stop.privileged", omitted)
	}
}

func TestHooksThatAPeerWouldRefuseAreOmitted(t *testing.T) {
	for _, settings := range []string{
		`pre_stop: [{command: []}]`,
		`pre_stop: [{command: flush, working_dir: relative}]`,
		`pre_stop: [{command: ` + strings.Repeat("x", 5000) + `}]`,
	} {
		p := converts(t, `a: {image: a, `+settings+`}`, nil)
		if omitted := fmt.Sprint(p.Omitted); !strings.Contains(omitted, "services.a.pre_stop: ") {
			t.Errorf("%.50s: it omits %s, want pre_stop", settings, omitted)
		}
	}
}

func TestZeroValuesOfHooksAreConvertedOrNamed(t *testing.T) {
	const at = "Deployment/a " + app
	p := converts(t, `a: {image: a, user: "7", stop_grace_period: 0s, privileged: true,
  pre_stop: [{command: flush, user: "0", privileged: true, environment: [BARE]}], post_start: [{command: x, user: "0:0"}]}`,
		map[string]string{at + "preStop.hook-01.user": `"0"`, at + "postStart.hook-01.user": `"0:0"`})
	if omitted := fmt.Sprint(p.Omitted); len(p.Omitted) != 1 || !strings.Contains(omitted, "pre_stop.environment.BARE") {
		t.Errorf("it omits %s, want only the variable without a value", omitted)
	}
}
