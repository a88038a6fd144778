package objects

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	tokenService       = "the token service (STS)"
	defaultSessionName = "redraft"
)

// stsEndpoint returns the URL of the token service.
func (f *keyFinder) stsEndpoint() (string, error) {
	endpoint := cmp.Or(f.Getenv("AWS_ENDPOINT_URL_STS"), f.Getenv("AWS_ENDPOINT_URL"))
	switch {
	case strings.Contains(endpoint, "@"):
		return "", fmt.Errorf("the endpoint of %s must not contain credentials", tokenService)
	case endpoint != "":
		return endpoint, nil
	case f.Region == "":
		return "https://sts.amazonaws.com", nil
	case strings.HasPrefix(f.Region, "cn-"):
		return "https://sts." + f.Region + ".amazonaws.com.cn", nil
	}
	return "https://sts." + f.Region + ".amazonaws.com", nil
}

// fromWebIdentity exchanges the token in a file for the keys of a role. It reads the file each time, because the platform renews it.
func (f *keyFinder) fromWebIdentity(ctx context.Context, tokenFile, role, session string) (keys, error) {
	if role == "" {
		return keys{}, errors.New("AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not")
	}
	token, err := readToken(tokenFile)
	if err != nil {
		return keys{}, fmt.Errorf("the web identity token: %v", err)
	}
	endpoint, err := f.stsEndpoint()
	if err != nil {
		return keys{}, err
	}
	form := url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "Version": {credentials.STSVersion}, "RoleArn": {role},
		"RoleSessionName": {cmp.Or(session, defaultSessionName)}, "WebIdentityToken": {token}}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	status, body, err := f.fetch(ctx, http.MethodPost, endpoint, header, form.Encode())
	if err != nil {
		return keys{}, fmt.Errorf("%s at %s cannot be reached: %v", tokenService, endpoint, err)
	}
	var reply struct {
		Keys    issued `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
		Code    string `xml:"Error>Code"`
		Message string `xml:"Error>Message"`
	}
	err = xml.Unmarshal(body, &reply)
	if status != http.StatusOK {
		reason := quote(fmt.Sprint(status, " ", reply.Code, " ", reply.Message), token)
		return keys{}, fmt.Errorf("%s rejects the web identity token for the role %s (%s)", tokenService, role, reason)
	}
	return reply.Keys.keys(tokenService, err)
}

// readToken returns the content of a token file. Its error does not name the path, which may be the token itself by mistake.
func readToken(path string) (string, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("its file cannot be read: %v", errors.Unwrap(err))
	}
	return strings.TrimSpace(string(content)), nil
}

// assumeRole exchanges keys for those of the role in a profile.
func (f *keyFinder) assumeRole(ctx context.Context, source keys, p profile) (keys, error) {
	endpoint, err := f.stsEndpoint()
	if err != nil {
		return keys{}, err
	}
	provider := credentials.STSAssumeRole{STSEndpoint: endpoint, Options: credentials.STSAssumeRoleOptions{
		AccessKey: source.id, SecretKey: source.secret, SessionToken: source.token, Location: cmp.Or(f.Region, "us-east-1"),
		RoleARN: p["role_arn"], RoleSessionName: cmp.Or(p["role_session_name"], defaultSessionName), ExternalID: p["external_id"],
	}}
	v, err := provider.RetrieveWithCredContext(&credentials.CredContext{Client: f.transport.client(), Context: ctx})
	if err != nil {
		reason := quote(withoutURL(err).Error(), source.token, source.secret, source.id)
		return keys{}, fmt.Errorf("%s has not granted the role %s: %s", tokenService, p["role_arn"], reason)
	}
	return issued{v.AccessKeyID, v.SecretAccessKey, v.SessionToken, v.Expiration}.keys(tokenService, nil)
}
