package notify

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/checks/host"
	"rhid/internal/sys/secret"
)

// maxVariableBytes keeps the environment far below the kernel's limit.
const maxVariableBytes = 8192

// runCommands runs the command once for each alert, and stops at the first failure.
func (n *Notifier) runCommands(ctx context.Context, m Message) (int, error) {
	for i := range m.Alerts {
		if err := n.runCommand(ctx, &m.Alerts[i]); err != nil {
			return i, err
		}
	}
	return len(m.Alerts), nil
}

// runCommand returns a rejectedError if the command failed, and another error if this host could not run commands.
func (n *Notifier) runCommand(ctx context.Context, a *Alert, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, n.conf.Timeout)
	defer cancel()
	_, err := n.runHook(ctx, host.Run, args, n.environment(a))
	return err
}

// runHook runs the command with its secrets and further arguments. It returns the result for the log, and the error of runCommand.
// Neither has a secret that the command has printed.
func (n *Notifier) runHook(ctx context.Context, run func(context.Context, []string, []string) checks.Result, args, env []string) (
	string, error,
) {
	hook, err := secret.Resolve(n.conf.Exec)
	if err != nil {
		return "not run", err
	}
	result := run(ctx, slices.Concat(hook.Command, args), env)
	redactor := redactorOf(n.conf.Exec, hook)
	return redactor.Redact(result.Detail), redactor.Error(n.explainResult(result))
}

func (n *Notifier) environment(a *Alert) []string {
	limited := *a
	limited.maxText = maxVariableBytes - len("RHID_TEXT=")
	env := []string{
		"RHID_ID=" + a.ID, "RHID_NAME=" + a.Name, "RHID_SUBJECT=" + a.Subject, "RHID_SERVICE=" + a.Service,
		"RHID_HOST=" + a.Host, "RHID_SEVERITY=" + a.Severity, "RHID_STATE=" + a.State, "RHID_DETAIL=" + a.Detail,
		"RHID_BEGAN=" + a.Began.Format(time.RFC3339), "RHID_CLUSTER=" + n.Cluster, "RHID_DESCRIPTION=" + a.Description(),
		"RHID_ADVICE=" + a.Advice, "RHID_SERVICE_STATE=" + string(a.currentState()), "RHID_TEXT=" + limited.Text(),
	}
	for name, text := range a.FieldTexts() {
		env = append(env, "RHID_"+strings.ToUpper(name)+"="+text)
	}
	if a.Updated {
		env = append(env, "RHID_UPDATED=true")
	}
	if a.Drill {
		env = append(env, "RHID_DRILL=true")
	}
	for i, variable := range env {
		env[i] = truncate(strings.ReplaceAll(variable, "\x00", `\x00`), maxVariableBytes)
	}
	return env
}

// explainResult returns the error of runCommand, with its cure. A keepalived script was written for root, and seldom checks its steps,
// so one that was denied something has failed whatever its exit status is.
func (n *Notifier) explainResult(result checks.Result) error {
	program := n.conf.Exec.Command[0]
	cure := host.CureOfDenial(result.Detail)
	switch {
	case result.Blind:
		return fmt.Errorf("%s: %s", program, result.Detail)
	case result.OK && (cure == "" || !n.isKeepalived()):
		return nil
	case cure == "":
		cure = "check the command and its path; it runs as the user rhid-check, with a /tmp of its own, and without /root or /home"
	}
	return rejectedError{fmt.Errorf("%s: %s; %s", program, result.Detail, cure)}
}
