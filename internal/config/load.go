package config

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/config/strict"
	"rhid/internal/sys/secret"
	"rhid/internal/sys/textfile"
)

// Errors lists the errors of a configuration, sorted by position.
type Errors = strict.Errors

// ErrUnreadable is wrapped in the error for a file that cannot be read.
var ErrUnreadable = errors.New("reading the configuration")

// Load reads, completes and validates the configuration for the node that FindNode finds by a name, or else for the first
// node. It also checks the password files. The error is of type Errors, or wraps ErrUnreadable.
func Load(path, node string) (*Config, error) {
	cfg, sources, err := loadSources(path, node, ReadFile)
	if err != nil {
		return nil, err
	}
	if cfg.Written.Secrets.Leaks != nil {
		return nil, cfg.Written.Secrets.Leaks
	}
	cfg.Written.Secrets.Exposed = ExposedSources(cfg, sources)
	cfg.Written.Warnings = append(cfg.Written.Warnings, cfg.Written.Secrets.Exposed...)
	return cfg, nil
}

// LoadAlone is like Load, but reads only the file and its includes.
func LoadAlone(path, node string) (*Config, error) {
	return load(path, node, ReadFile, nil)
}

func load(path, node string, readSource, readFile func(string) ([]byte, error)) (*Config, error) {
	data, err := readSource(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
	return currentDefaults.parse(path, data, node, readSource, readFile)
}

// Parse completes and validates a configuration, which cannot include files. file is only used in
// messages. readFile reads the password files that the configuration names; nil skips them. The error is
// of type Errors.
func Parse(file string, data []byte, readFile func(string) ([]byte, error)) (*Config, error) {
	return currentDefaults.parse(file, data, "", nil, readFile)
}

func (defaults defaultSet) parseAsWritten(
	file string, data []byte, node string, include, readFile func(string) ([]byte, error),
) (*Config, error) {
	doc, err := strict.Read(file, data)
	if err != nil {
		return nil, err
	}
	doc.UsesFormerDefaults = defaults == formerDefaults
	cfg := new(Config)
	root := doc.Root
	written := doc.Root
	u := &unfolding{doc: doc, node: node, read: include, defined: map[string]bool{}}
	if doc.Root.Kind == strict.Map {
		root = u.include(file, doc.Root)
		if !doc.WithinLimits(new(strict.Budget), root, nil, "files") {
			return nil, doc.Err()
		}
		root = u.services(root)
		var filled *strict.Node
		written, filled = u.variables(root)
		doc.Root = filled
		if !doc.WithinLimits(new(strict.Budget), filled, nil, "files") {
			return nil, doc.Err()
		}
	}
	if err := doc.Decode(cfg); doc.Root.Kind != strict.Map {
		return nil, err
	}
	resolve(cfg, doc)
	v := newValidator(cfg, doc, readFile)
	v.all()
	v.sharedHostAddresses(&strict.Document{Root: written})
	values := secret.Values(cfg)
	refuseStrayReferences(doc, values)
	if err := doc.Err(); err != nil {
		return nil, withoutSecrets(cfg, err)
	}
	cfg.Written = writtenAs(root, written, doc.Root)
	cfg.Written.Secrets = inspectSecrets(cfg, values, doc.Root, readFile)
	cfg.Written.Ambiguities = findAmbiguities(doc.Root)
	cfg.Written.Warnings = slices.Concat(findWarnings(cfg, doc.Root), pastedTextWarnings(doc.Root), v.warnings, cfg.Written.Secrets.Warnings)
	if cfg.Written.Varies {
		cfg.distributeRouters(u.siteRouters(written))
	}
	return cfg, nil
}

// Written describes a configuration's source text. Its digests compare two configurations without
// revealing them. They exclude defaults, because another version of rhid may have more.
type Written struct {
	Digest string // SHA-256 of everything, in hexadecimal
	Varies bool   // variables make the configuration differ between nodes

	Warnings Errors // about settings that are valid but risky

	Secrets SecretFindings // its warnings are also in Warnings

	// Ambiguities lists the settings whose meaning an earlier release guessed. They fail a check of the file and a
	// reload, but not a start, because the file may have been in use before an upgrade.
	Ambiguities Errors

	// Shared has a short digest of each top-level key, for comparison between nodes. In host-local keys, a
	// variable counts by its name instead of its value.
	Shared map[string]string
}

// hostLocalKeys are the keys whose values matter only to the host that reads them.
var hostLocalKeys = []string{
	"check", "checks", "servers", "vip", "sites", "routers", "links", "overload",
	"control", "log", "bmp", "kernel", "stop", "key_file", "state_dir",
}

// writtenAs computes the digests from three forms of the document: with the variable definitions, without
// them, and with the variables substituted.
func writtenAs(root, written, filled *strict.Node) Written {
	sum := sha256.New()
	digest(sum, root, root)
	out := Written{Digest: hex.EncodeToString(sum.Sum(nil)), Varies: written != filled, Shared: map[string]string{}}
	for i, f := range written.Fields {
		sum.Reset()
		read := filled.Fields[i].Value
		if f.Key == "dns" {
			read = withHostKeysAsWritten(f.Value, read)
		}
		if slices.Contains(hostLocalKeys, f.Key) {
			read = f.Value
		}
		digest(sum, f.Value, read)
		out.Shared[f.Key] = hex.EncodeToString(sum.Sum(nil)[:4])
	}
	return out
}

// digest hashes a subtree. written and filled differ only in the substitution of variables.
func digest(sum hash.Hash, written, filled *strict.Node) {
	fmt.Fprintf(sum, "%q[", filled.Text)
	for i, item := range written.Items {
		digest(sum, item, filled.Items[i])
	}
	order := make([]int, len(written.Fields))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return strings.Compare(written.Fields[a].Key, written.Fields[b].Key) })
	for _, i := range order {
		f := written.Fields[i]
		read := filled.Fields[i].Value
		if slices.Contains(hostLocalKeys, f.Key) {
			read = f.Value
		}
		fmt.Fprintf(sum, "%q:", f.Key)
		digest(sum, f.Value, read)
	}
	fmt.Fprint(sum, "]")
}

// maxPassword is the longest TCP MD5 key (TCP_MD5SIG_MAXKEYLEN).
const maxPassword = 80

// credentialName matches a valid systemd credential name.
var credentialName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,255}$`)

func (v *validator) password(p strict.Path, r *Router) {
	file, cred := p.With("password_file"), p.With("password_credential")
	v.refuse(r.PasswordFile == "" && v.doc.Has(file), file, "must not be empty")
	if r.PasswordFile != "" && v.absolute(file, r.PasswordFile) {
		readUsable(v, file, r.Password)
	}
	if r.PasswordCred == "" {
		return
	}
	v.refuse(r.PasswordFile != "", cred, "cannot be combined with password_file")
	v.refuse(!credentialName.MatchString(r.PasswordCred) || strings.Trim(r.PasswordCred, ".") == "",
		cred, "%q is not the name of a credential: letters, digits, '.', '_' and '-'", r.PasswordCred)
	if textfile.CredentialsDir() != "" {
		readUsable(v, cred, r.Password)
	}
}

// Password returns the router's MD5 password, or "" if it has none. The password is the first line of a file, or of a
// systemd credential in $CREDENTIALS_DIRECTORY; see readPassword.
func (r *Router) Password(readFile func(string) ([]byte, error)) (string, error) {
	switch {
	case r.PasswordFile != "":
		return readPassword(r.PasswordFile, readFile)
	case r.PasswordCred == "":
		return "", nil
	case textfile.CredentialsDir() == "":
		return "", fmt.Errorf("there is no credential %s: systemd has set no CREDENTIALS_DIRECTORY; add LoadCredential=%s:PATH to the unit",
			r.PasswordCred, r.PasswordCred)
	default:
		return readPassword(filepath.Join(textfile.CredentialsDir(), r.PasswordCred), readFile)
	}
}

// readPassword returns the first line of a password file. TCP MD5 requires 1 to 80 bytes. Errors never
// contain the password.
func readPassword(path string, readFile func(string) ([]byte, error)) (string, error) {
	first, err := firstLine("password", path, readFile)
	switch {
	case err != nil:
		return "", err
	case first == "":
		return "", fmt.Errorf("the first line of password file %s is empty", path)
	case len(first) > maxPassword:
		return "", fmt.Errorf("the password in %s has %d bytes; TCP MD5 allows at most %d", path, len(first), maxPassword)
	}
	return first, nil
}

// ReadFile reads a configuration file, which must be a regular file of limited size.
func ReadFile(path string) ([]byte, error) { return textfile.ReadRegular(path, strict.MaxBytes) }
