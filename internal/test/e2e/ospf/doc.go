// Package ospf tests failover through the hosts' FRR or BIRD, in normal areas and others, and what `rhid doctor` says of the link.
package ospf
