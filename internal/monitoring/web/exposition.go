package web

import (
	"github.com/prometheus/client_golang/prometheus"

	"rhid/checks"
)

// exposition emits the metrics of one scrape.
type exposition struct{ ch chan<- prometheus.Metric }

// family is a metric family within one scrape.
type family struct {
	exposition
	desc *prometheus.Desc
	typ  prometheus.ValueType
}

func (e exposition) gauge(name, help string, labels ...string) family {
	return family{e, prometheus.NewDesc("rhid_"+name, help, labels, nil), prometheus.GaugeValue}
}

func (e exposition) counter(name, help string, labels ...string) family {
	return family{e, prometheus.NewDesc("rhid_"+name, help, labels, nil), prometheus.CounterValue}
}

func (e exposition) histogram(name, help string, labels ...string) family {
	return family{e, prometheus.NewDesc("rhid_"+name, help, labels, nil), prometheus.UntypedValue}
}

// set emits a sample with the given label values.
func (f family) set(value float64, labels ...string) {
	f.ch <- prometheus.MustNewConstMetric(f.desc, f.typ, value, labels...)
}

// setEach emits a sample for each value of the family's only label.
func (f family) setEach(counts map[string]uint64) {
	for label, n := range counts {
		f.set(float64(n), label)
	}
}

// add emits a histogram.
func (f family) add(d checks.Durations, labels ...string) {
	n, sum, upTo := d.Histogram()
	f.ch <- prometheus.MustNewConstHistogram(f.desc, n, sum, upTo, labels...)
}

func boolValue(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
