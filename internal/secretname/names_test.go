package secretname

import "testing"

func TestWordsOfAName(t *testing.T) {
	for name, want := range map[string]string{
		"dbPassword": "db_password", "DB.PASSWORD": "db_password", "--api--key--": "api_key", "s3Key": "s3_key", "APIKey": "apikey",
		"TOKEN_2_B64": "token", "größeKey": "gr_e_key", "aB1C": "a_b1_c", "": "", "\xffkey": "key",
	} {
		if got := words(name); got != want {
			t.Errorf("the words of %q are %q, want %q", name, got, want)
		}
	}
}
