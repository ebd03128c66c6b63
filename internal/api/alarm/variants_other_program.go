package alarm

// CauseOtherProgram is a cause of the alarm host: keepalived or the like has a VIP as an address on a LAN.
const CauseOtherProgram Cause = "other-program"

func otherProgramVariant() Variant {
	return Variant{
		Cause: CauseOtherProgram, Grade: GradeOwnCheck, Command: "rhid doctor",
		EnglishTitle: "Another program has a VIP", ChineseTitle: "VIP 在其他程序手中",
		English: "This is expected during the cut-over from keepalived, and on the way back. At any other time, run " +
			"`systemctl disable --now keepalived` on the host that has the address, and then `rhid failback`. If the alarm names no node, " +
			"`arping` shows which host or router answers for the VIP.",
		Chinese: "从 keepalived 割接以及回退期间，这是正常的。其他时候，请在持有该地址的主机上运行 `systemctl disable --now keepalived`，" +
			"再运行 `rhid failback`。若告警没有指出节点，可用 `arping` 查明是哪台主机或路由器在应答该 VIP。",
	}
}
