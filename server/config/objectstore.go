package config

import (
	"errors"
	"net/url"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// objectStoreParameters returns the parameters for object stores and for the encryption of backups. Their checks only keep secrets out
// of the configuration, where CONFIG GET would show them. A node checks the rest when it starts, with backup.Access.
func objectStoreParameters() []*parameter.Spec {
	const flags = parameter.Immutable | parameter.Discreet
	return []*parameter.Spec{
		{Name: "backup-url", Flags: flags, Check: checkBackupURL, Usage: "url",
			Help: "s3://bucket/prefix to which the cluster uploads its log and its backups; the same on all nodes; empty to disable"},
		{Name: "backup-endpoint", Flags: flags, Check: checkEndpoint, Usage: "url",
			Help: "address of the S3-compatible store, such as https://host:9000; defaults to AWS_ENDPOINT_URL, or else Amazon S3"},
		{Name: "backup-region", Flags: flags, Check: refusePrivateKey, Usage: "name",
			Help: "region of the bucket; defaults to AWS_REGION, or else the store is asked"},
		{Name: "backup-instance-metadata", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "get the credentials for the bucket from the instance metadata service or the container platform, if there are no others"},
		{Name: "backup-recipients", Flags: flags | parameter.MultiArg, Check: checkRecipients, Usage: "keys",
			Help: "age public keys for which the node encrypts what it writes to backup-dir and backup-url; empty to disable encryption"},
		{Name: "backup-identity", Flags: flags, Check: refusePrivateKey, Usage: "path",
			Help: "file with the age private keys that decrypt backups; only a restore reads it"},
	}
}

var errCredentialsInURL = errors.New("the URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")

func refusePrivateKey(value string) (string, error) {
	if strings.Contains(strings.ToUpper(value), "AGE-SECRET-KEY-") {
		return "", errors.New("this is a private key: save it in a file for backup-identity, and put its public key in backup-recipients")
	}
	return value, nil
}

func checkBackupURL(value string) (string, error) {
	rest, isS3 := strings.CutPrefix(value, "s3://")
	path, query, _ := strings.Cut(rest, "?")
	bucket, _, _ := strings.Cut(path, "/")
	settings, err := url.ParseQuery(query)
	_, endpointErr := checkEndpoint(settings.Get("endpoint"))
	settings.Del("endpoint")
	settings.Del("region")
	switch {
	case value == "":
	case strings.Contains(bucket, "@"):
		return "", errCredentialsInURL
	case !isS3 || strings.Contains(bucket, ":"):
		return "", errors.New("the URL must have the form s3://bucket/prefix, without credentials; the host belongs in backup-endpoint")
	case err != nil || len(settings) > 0:
		return "", errors.New("the query of the URL may only set endpoint and region")
	case endpointErr != nil:
		return "", endpointErr
	}
	return refusePrivateKey(value)
}

func checkEndpoint(value string) (string, error) {
	if strings.ContainsAny(value, "@?") {
		return "", errCredentialsInURL
	}
	return refusePrivateKey(value)
}

func checkRecipients(value string) (string, error) {
	if _, err := refusePrivateKey(value); err != nil {
		return "", err
	}
	for word := range strings.FieldsSeq(strings.ReplaceAll(value, ",", " ")) {
		if !strings.HasPrefix(word, "age1") {
			return "", errors.New("each recipient must be an age public key, which starts with age1")
		}
	}
	return value, nil
}
