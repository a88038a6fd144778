package objects_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

// All services in these tests are mocks on a network in memory.

// withoutKeys removes the credentials from the environment.
func (w *world) withoutKeys() {
	w.env["AWS_ACCESS_KEY_ID"], w.env["AWS_SECRET_ACCESS_KEY"] = "", ""
}

// mock serves handler until the test ends, and returns its URL.
func (w *world) mock(handler http.HandlerFunc) string {
	l := w.listen("127.0.0.1:0")
	server := &http.Server{Handler: handler}
	go func() { _ = server.Serve(l) }()
	w.Cleanup(func() { _ = server.Close() })
	return "http://" + l.Addr().String()
}

// watchTokens returns a function that returns the session token of the latest request to the store.
func (w *world) watchTokens() func() string {
	var latest atomic.Pointer[string]
	w.Inject(func(rw http.ResponseWriter, r *http.Request, next http.Handler) {
		latest.Store(new(r.Header.Get("X-Amz-Security-Token")))
		next.ServeHTTP(rw, r)
	})
	return func() string { return *latest.Load() }
}

func (w *world) write(s objects.Store) error { return s.Replace(w.Context(), "a", nil, "") }

func (w *world) wantToken(s objects.Store, latest func() string, want string) {
	w.Helper()
	must(w.T, w.write(s))
	if got := latest(); got != want {
		w.Errorf("the session token is %q, want %q", got, want)
	}
}

// staticKeys returns the lines of a profile with valid keys.
func staticKeys(token string) string {
	return fmt.Sprintf("aws_access_key_id = %s\r\naws_secret_access_key=%s\r\naws_session_token = %s\r\n",
		objectstest.AccessKey, objectstest.SecretKey, token)
}

// stsReply returns the reply of the token service, with keys that are valid for an hour.
func stsReply(action, token string) string {
	return fmt.Sprintf(`<%[1]sResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><%[1]sResult><Credentials><AccessKeyId>%s</AccessKeyId>`+
		`<SecretAccessKey>hunter2</SecretAccessKey><SessionToken>%s</SessionToken><Expiration>%s</Expiration></Credentials></%[1]sResult></%[1]sResponse>`,
		action, objectstest.AccessKey, token, time.Now().Add(time.Hour).Format(time.RFC3339))
}

func TestEnvironment(t *testing.T) {
	simulate(t, func(w *world) {
		latest := w.watchTokens()
		w.env["AWS_SESSION_TOKEN"] = "from the environment\n"
		w.env["AWS_SHARED_CREDENTIALS_FILE"] = w.writeFile("[default]\n" + staticKeys("from the file"))
		w.wantToken(w.store(), latest, "from the environment")
		w.env["AWS_ACCESS_KEY_ID"] = "hunter2"
		wantError(w.T, w.write(w.store()), "wrong credentials: the store rejects the key from the environment")
		w.env["AWS_ACCESS_KEY_ID"] = ""
		wantError(w.T, w.write(w.store()), "incomplete credentials")
	})
}

func TestProfiles(t *testing.T) {
	simulate(t, func(w *world) {
		latest := w.watchTokens()
		w.withoutKeys()
		w.env["AWS_CONFIG_FILE"], w.env["AWS_SHARED_CREDENTIALS_FILE"], w.env["HOME"] = "", "", w.TempDir()
		save := func(name, content string) {
			dir := filepath.Join(w.env["HOME"], ".aws")
			must(w.T, os.MkdirAll(dir, 0o700))
			must(w.T, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		}
		save("config", "[default]\n"+staticKeys("config")+"[profile other] # comment\n"+staticKeys("other")+"#aws_session_token=no\n"+
			"[profile role]\nrole_arn=arn:role\nsource_profile=other\n[profile circle]\nrole_arn=arn:role\nsource_profile=back\n"+
			"[profile back]\nrole_arn=arn:role\nsource_profile=circle\n[profile half]\naws_secret_access_key=hunter2\n"+
			"[profile process]\ncredential_process=/bin/false\n")
		save("credentials", "\ufeff[default]\r\n"+staticKeys("first"))
		s := w.store()
		w.wantToken(s, latest, "first")
		save("credentials", "[default]\n"+staticKeys("rotated"))
		time.Sleep(time.Minute)
		w.wantToken(s, latest, "rotated")

		w.env["AWS_ENDPOINT_URL_STS"] = w.mock(func(rw http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(rw, stsReply("AssumeRole", r.FormValue("RoleArn")+" for "+r.Header.Get("X-Amz-Security-Token")))
		})
		for profile, want := range map[string]string{"other": "other", "role": "arn:role for other"} {
			w.env["AWS_PROFILE"] = profile
			w.wantToken(w.store(), latest, want)
		}
		for profile, want := range map[string]string{"none": "do not have", "circle": "circle", "half": "incomplete", "process": "not supported"} {
			w.env["AWS_PROFILE"] = profile
			wantError(w.T, w.write(w.store()), want)
		}
	})
}

func TestWebIdentity(t *testing.T) {
	simulate(t, func(w *world) {
		latest := w.watchTokens()
		w.withoutKeys()
		var calls atomic.Int64
		tokenFile := w.writeFile("one\n")
		renew := func(token string) { must(w.T, os.WriteFile(tokenFile, []byte(token), 0o600)) }
		w.env["AWS_WEB_IDENTITY_TOKEN_FILE"] = tokenFile
		wantError(w.T, w.write(w.store()), "AWS_ROLE_ARN is not")
		w.env["AWS_ROLE_ARN"] = "arn:role"
		w.env["AWS_ENDPOINT_URL_STS"] = w.mock(func(rw http.ResponseWriter, r *http.Request) {
			calls.Add(1)
			time.Sleep(time.Second)
			token := r.PostFormValue("WebIdentityToken")
			if token == "hunter2" || r.PostFormValue("RoleArn") != "arn:role" {
				http.Error(rw, "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>"+token+"</Message></Error></ErrorResponse>", 400)
				return
			}
			_, _ = io.WriteString(rw, stsReply(r.PostFormValue("Action"), "for "+token))
		})
		s := w.store()
		var writers sync.WaitGroup
		for range 3 {
			writers.Go(func() { _ = w.write(s) })
		}
		writers.Wait()
		renew("two")
		time.Sleep(50 * time.Minute)
		w.wantToken(s, latest, "for one")
		if calls.Load() != 1 {
			w.Errorf("the token service was called %d times", calls.Load())
		}
		time.Sleep(6 * time.Minute)
		w.wantToken(s, latest, "for two")

		renew("hunter2")
		time.Sleep(56 * time.Minute)
		w.wantToken(s, latest, "for two") // the renewal fails, but the keys are still valid
		time.Sleep(5 * time.Minute)
		wantError(w.T, w.write(s), "rejects the web identity token for the role arn:role (400 InvalidIdentityToken")
	})
}

// mockPlatform serves the instance metadata service, and a container's endpoint at /container.
func (w *world) mockPlatform() string {
	const roles = "/latest/meta-data/iam/security-credentials/"
	return w.mock(func(rw http.ResponseWriter, r *http.Request) {
		issue := func(token string) {
			_, _ = fmt.Fprintf(rw, `{"AccessKeyId":%q,"SecretAccessKey":"hunter2","Token":%q,"Expiration":%q}`, objectstest.AccessKey, token,
				time.Now().Add(time.Hour).Format(time.RFC3339))
		}
		switch {
		case r.URL.Path == "/container":
			issue("container " + r.Header.Get("Authorization"))
		case r.Method == http.MethodPut && r.URL.Path == "/latest/api/token":
			_, _ = io.WriteString(rw, "session")
		case r.Header.Get("X-Aws-Ec2-Metadata-Token") != "session":
			rw.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == roles:
			_, _ = io.WriteString(rw, "backups\n")
		case r.URL.Path == roles+"backups":
			issue("instance")
		}
	})
}

func TestInstanceMetadata(t *testing.T) {
	simulate(t, func(w *world) {
		latest := w.watchTokens()
		w.withoutKeys()
		platform := w.mockPlatform()
		allowed := w.config()
		allowed.InstanceMetadata = true
		forbidden := w.config()
		forbidden.Dial = func(_ context.Context, _, addr string) (net.Conn, error) {
			w.Errorf("a client without credentials connects to %s", addr)
			return nil, net.ErrClosed
		}
		expect := func(want string) {
			w.Helper()
			wantError(w.T, w.write(connect(w.T, w.URL(""), forbidden)), "no credentials found: set AWS_ACCESS_KEY_ID")
			w.wantToken(connect(w.T, w.URL(""), allowed), latest, want)
		}
		w.env["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = platform
		expect("instance")
		w.env["AWS_EC2_METADATA_DISABLED"] = "true"
		wantError(w.T, w.write(connect(w.T, w.URL(""), allowed)), "AWS_EC2_METADATA_DISABLED")
		w.env["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = platform + "/container"
		w.env["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = w.writeFile("pod\n")
		expect("container pod")

		w.env["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = strings.Replace(platform, "127.0.0.1", "192.0.2.1", 1)
		forbidden.InstanceMetadata = true
		wantError(w.T, w.write(connect(w.T, w.URL(""), forbidden)), "must use https")
	})
}
