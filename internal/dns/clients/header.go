package clients

import (
	"slices"
	"strings"
)

// field is what a column holds.
type field int

const (
	fieldPrefix field = iota
	fieldMask
	fieldStart
	fieldEnd
	fieldRegion
	fieldISP
	fieldCount // of the fields that are read

	fieldIgnored = fieldCount
)

// String returns the field's key in the configuration's columns.
func (f field) String() string {
	return [...]string{"prefix", "mask", "start", "end", "region", "isp", ""}[f]
}

// heading is the meaning of a header. Of several columns for one field, that with the lowest rank is read.
type heading struct {
	field field
	rank  int
}

// headings has the known headers, as headerKey returns them.
type headings map[string]heading

func knownHeadings() headings {
	known := headings{"": {fieldIgnored, 0}}
	for h, words := range map[heading]string{
		{fieldPrefix, 0}: "prefix network subnet cidr 网段 地址段",
		{fieldPrefix, 1}: "prefixes networks net netblock block range iprange ipprefix ipcidr ipnetwork ipsubnet ipblock ipsegment " +
			"addressrange clientsubnet ip段 ip网段 ip地址段 ip范围 ip地址范围 地址范围 子网 前缀 网络 客户端网段",
		{fieldPrefix, 2}: "ip ips ipv4 ipv6 ipaddress ipaddr address addr networkaddress ip地址 地址 网络地址",
		{fieldMask, 0}:   "mask netmask subnetmask masklen masklength prefixlen prefixlength 掩码 子网掩码 掩码长度 掩码位数 前缀长度",
		{fieldStart, 0}: "startip ipstart beginip ipbegin firstip fromip ipfrom minip sip startaddress startaddr firstaddress rangestart " +
			"iprangestart 起始ip 开始ip 起始地址 开始地址 起始ip地址 开始ip地址 ip起始 ip开始 ip段起始",
		{fieldEnd, 0}: "endip ipend lastip toip ipto maxip eip endaddress endaddr lastaddress rangeend " +
			"iprangeend 结束ip 终止ip 截止ip 结束地址 终止地址 结束ip地址 终止ip地址 ip结束 ip终止 ip段结束",
		{fieldStart, 1}:  "start begin first from 起始 开始",
		{fieldEnd, 1}:    "end last to 结束 终止",
		{fieldStart, 2}:  "startnum startint startipnum startipint ipstartnum",
		{fieldEnd, 2}:    "endnum endint endipnum endipint ipendnum",
		{fieldRegion, 0}: "region 区域 地区",
		{fieldRegion, 1}: "province provincename prov regionname stateprov subdivision 省 省份 省份名称 省名 省市 省区 所属省份 所在省份 所属区域 所属地区",
		{fieldRegion, 2}: "area state location provincecode regioncode 大区 地域 归属地 省份代码",
		{fieldRegion, 3}: "country countryname countrycode city cityname 国家 国家代码 城市 地市 市",
		{fieldISP, 0}:    "isp carrier 运营商",
		{fieldISP, 1}:    "ispname carriername operator provider networkoperator 运营商名称 所属运营商 网络运营商 服务商",
		{fieldISP, 2}:    "line 线路 线路类型",
		{fieldIgnored, 0}: "note notes comment comments remark remarks description id no index date updated " +
			"district county continent latitude longitude lat lon lng zipcode timezone 备注 说明 序号 编号 日期 更新时间 区县 经度 纬度",
	} {
		for word := range strings.FieldsSeq(words) {
			known[word] = h
		}
	}
	return known
}

// headerKey reduces a normalised header such as "start_ip (decimal)" to "startip".
func headerKey(header string) string {
	header, _, _ = strings.Cut(header, "(")
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" _-./*:#\n", r) {
			return -1
		}
		return r
	}, header)
}

// isHeader reports whether a row without addresses names columns: it has a configured header, or two known ones.
// Where a sentence could pass for a header, strict demands that every word is known.
func (h headings) isHeader(cells, configured []string, strict bool) bool {
	known := 0
	unknown := 0
	for _, cell := range cells {
		heading, found := h[headerKey(cell)]
		switch {
		case cell != "" && !isInteger(cell) && slices.Contains(configured, cell):
			known += 2
		case !found:
			unknown++
		case heading.field != fieldIgnored:
			known++
		}
	}
	return known >= 2 && (!strict || unknown == 0)
}

// candidates returns the columns whose headers mean f: those of the lowest rank, and the others.
func (h headings) candidates(header []string, f field) (best, others []int) {
	rank := 0
	for i, cell := range header {
		heading, found := h[headerKey(cell)]
		if !found || heading.field != f {
			continue
		}
		switch {
		case best == nil || heading.rank < rank:
			others = append(others, best...)
			best = []int{i}
			rank = heading.rank
		case heading.rank == rank:
			best = append(best, i)
		default:
			others = append(others, i)
		}
	}
	return best, others
}
