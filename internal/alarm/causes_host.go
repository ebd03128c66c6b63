package alarm

// CauseCutOff is a cause of the alarm isolated: the host has lost its routers or its own address as well as its peers.
const CauseCutOff Cause = "cut-off"
