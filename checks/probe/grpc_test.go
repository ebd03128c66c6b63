package probe

import "testing"

func TestGRPCProblems(t *testing.T) {
	wantProblems(t, &grpcOptions{TLS: true, Service: "sign.v1.Signer", Authority: "sign.example:443"})
	wantProblems(t, &grpcOptions{CAFile: "c", SkipVerify: true}, "ca_file: has no effect without tls: true",
		"skip_verify: has no effect")
	wantProblems(t, &grpcOptions{Authority: "http://x", Service: "a b"}, `authority: "http://x" is not`, `service: "a b" is not`)
	wantProblems(t, &grpcOptions{KeyFile: "k", TLS: true}, "cert_file: is missing")
}
