package alarm

// Condition is what an alarm says about its service. The status page's headline names the services in the worst condition.
type Condition int

// The conditions, from best to worst.
const (
	Healthy Condition = iota // the alarm leaves the headline alone
	ReducedRedundancy
	NoStandby
	ClientsFail // some clients fail, although the service is announced and reached
	Unreachable
	Outage
)

// String returns the condition's code.
func (c Condition) String() string {
	return [...]string{"healthy", "reduced-redundancy", "no-standby", "clients-fail", "unreachable", "outage"}[c]
}

// English returns the condition's name in English, in lower case.
func (c Condition) English() string {
	return [...]string{"healthy", "reduced redundancy", "no standby", "clients fail", "unreachable", "outage"}[c]
}

// Chinese returns the condition's name in Chinese.
func (c Condition) Chinese() string {
	return [...]string{"正常", "冗余降低", "无备节点", "客户端连接失败", "不可达", "中断"}[c]
}

// AffectsClients reports whether clients fail in this condition.
func (c Condition) AffectsClients() bool { return c >= ClientsFail }

// Colour returns "red" if clients fail, "amber" if they are at risk, and otherwise "".
func (c Condition) Colour() string {
	switch {
	case c.AffectsClients():
		return "red"
	case c > Healthy:
		return "amber"
	default:
		return ""
	}
}
