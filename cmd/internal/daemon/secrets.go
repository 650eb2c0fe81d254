package daemon

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/config/settings"
)

// secretInterval is how often the secret and certificate files are reread. Kubernetes changes a mounted secret without a signal.
const secretInterval = time.Second

// readSecrets returns the cluster's secret, followed by old ones.
func (c config) readSecrets() ([]string, error) {
	return settings.ReadSecrets("-"+settings.SecretFlag, c.secretFile, c.secret)
}

func (c config) checkSecrets(secrets []string) error {
	return settings.CheckSecrets("-"+settings.SecretFlag, c.secretFile, secrets)
}

// renewSecrets gives the node the secrets in the file, if they have changed.
func (p *process) renewSecrets(cfg config) {
	secrets, err := cfg.readSecrets()
	before := p.unread
	if p.unread = ""; err != nil {
		p.unread = err.Error()
	}
	if err == nil && slices.Equal(secrets, p.secrets) || err != nil && p.unread == before {
		return
	}
	if err == nil {
		p.secrets = secrets // remember even invalid secrets, so that the warning is logged only once
		err = cfg.checkSecrets(secrets)
	}
	if err == nil {
		err = p.node.SetSecrets(secrets[0], secrets[1:]...)
	}
	if err != nil {
		p.log.Warn(p.program.says("cannot use the new secrets, keeping the old ones"), "err", err)
		return
	}
	p.log.Info(p.program.says("using new secrets"), "old secrets accepted", len(secrets)-1)
}

// secretVariables returns the environment variables that hold secrets. They have no flags, because other users can see a
// command line.
func (prog Program) secretVariables() []string {
	if prog == Peercache {
		return []string{settings.SecretVariable, tokenVariable, passwordVariable}
	}
	return []string{settings.SecretVariable, tokenVariable}
}
