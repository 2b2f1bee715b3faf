package compose

import "testing"

func TestMiddlewaresKeepTheirOrderOrAreRefused(t *testing.T) {
	const defined = "M.sso.forwardauth.address=http://web/; M.sso.forwardauth.authResponseHeaders=Remote-User,Authorization; " +
		"M.clean.headers.customRequestHeaders.remote-user=; M.other.headers.customRequestHeaders.X-Role=; " +
		"M.set.headers.customRequestHeaders.X-Role=admin; M.proto.headers.customRequestHeaders.X-Forwarded-Proto=https; " +
		"M.users.basicauth.users=ada:{SHA}x; M.users.basicauth.removeHeader=true; M.strip.stripprefix.prefixes=/; " +
		"M.both.chain.middlewares=clean,sso; R.a.middlewares="

	for list, want := range map[string]string{
		"clean,sso":       `copyHeaders=["Remote-User","Authorization"]; no headers.request`,
		"both":            "copyHeaders; no headers.request",
		"sso,clean":       `request.remote-user=""`,
		"clean,sso,clean": `request.remote-user=""`,
		"other,sso":       `"Authorization","X-Role"]; request.X-Role=""`,
		"other,sso,set":   `request.X-Role="admin"`,
		"sso,set":         `request.X-Role="admin"`,
		"set,sso":         "X-Role is changed before a login",
		"proto,sso":       "X-Forwarded-Proto is changed before a login",
		"users,sso":       "auth.basic; no headers.request",
		"sso,users":       "Authorization is changed before",
		"strip,sso":       "the prefix is stripped before",
	} {
		p, err := readRouted(t, "", defined+list)
		expect(t, list, outcome(t, byKind{}, p, err), want)
	}

	p, err := readRouted(t, "", defined+"proto,sso; R.a.tls=true")
	if err != nil {
		t.Fatal(err)
	}
	p.httpsRoutes = nil // it has no certificate
	expect(t, "with TLS", outcome(t, byKind{}, p, nil), `request.X-Forwarded-Proto="https"`)
}

func TestOnlyTheFirstPrefixThatMatchesIsStripped(t *testing.T) {
	const labels = "R.b.rule=Host('b.test') && PathPrefix('/api/v1'); R.b.middlewares=m; M.m.stripprefix.prefixes="
	for prefixes, isServed := range map[string]bool{"/other,/api/v1,/api": true, "/api,/api/v1": false} {
		p, err := readRouted(t, "", labels+prefixes)
		if err != nil || (servedTo(p, "b.test", "/api/v1") != "") != isServed {
			t.Errorf("%s: got %v, %v; want it served: %t", prefixes, p, err, isServed)
		}
	}
}
