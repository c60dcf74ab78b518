package metrics

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/internal/rpc"
)

// Figures are what a node knows at one moment.
type Figures struct {
	State   *fsm.State
	Totals  fsm.Totals
	Cluster cluster.Figures
	Server  server.Figures
	// Connections are those of clients, by port and by whether they showed a valid key.
	Connections []Connections
	// DroppedDecisions are those that the decision log has dropped.
	DroppedDecisions uint64
	// StaleRoutes is whether the route table for reverse proxies could not be reloaded.
	StaleRoutes bool
	// Backup is nil without a continuous backup.
	Backup *clusterv1.BackupStatus
}

// Connections are those of one port.
type Connections struct {
	Port            string
	Clients, Others int
}

// A gauge is one figure as Prometheus sees it.
type gauge struct {
	name, help string
	kind       prometheus.ValueType
	value      func(*Figures) float64
}

const (
	gaugeValue = prometheus.GaugeValue
	counter    = prometheus.CounterValue
)

func flag(v bool) float64 {
	if v {
		return 1
	}
	return 0
}

var gauges = []gauge{
	{"remit_organisations", "Number of organisations in the cluster.", gaugeValue, func(f *Figures) float64 { return float64(f.Totals.Organisations) }},
	{"remit_projects", "Number of projects in the cluster, including the built-in admin projects.", gaugeValue, func(f *Figures) float64 { return float64(f.Totals.Projects) }},
	{"remit_principals", "Number of principals with at least one grant, counted per project.", gaugeValue, func(f *Figures) float64 { return float64(f.Totals.Principals) }},
	{"remit_grants", "Number of grants. All of a principal's roles and permissions on one resource count as one.", gaugeValue, func(f *Figures) float64 { return float64(f.Totals.Grants) }},
	{"remit_api_keys", "Number of valid API keys.", gaugeValue, func(f *Figures) float64 { return float64(f.Totals.Keys) }},
	{"remit_ending_within_day", "Number of grants, memberships and keys that expire within a day, capped at 10,000.", gaugeValue,
		func(f *Figures) float64 { return float64(f.Server.EndingSoon) }},
	{"remit_state_bytes", "Estimated memory used by the data of all organisations, in bytes.", gaugeValue, func(f *Figures) float64 { return float64(f.State.Bytes()) }},
	{"remit_state_limit_bytes", "Limit for remit_state_bytes. Only the leader knows the memory of all nodes.", gaugeValue, func(f *Figures) float64 { return float64(f.Server.MemoryLimit) }},
	{"remit_history_bytes", "Memory used by the history, in bytes.", gaugeValue, func(f *Figures) float64 { return float64(f.State.HistoryBytes()) }},
	{"remit_history_start_timestamp_seconds", "Unix time before which the history has dropped events; 0 if it has dropped none.", gaugeValue,
		func(f *Figures) float64 { return float64(rpc.HistoryStart(f.State).GetSeconds()) }},
	{"remit_state_level", "Feature level of the cluster.", gaugeValue, func(f *Figures) float64 { return float64(f.State.Level) }},

	{"remit_ready", "1 if the node is ready to serve reads.", gaugeValue, func(f *Figures) float64 { return flag(f.Server.Ready) }},
	{"remit_on_hold", "1 if the node rejects checks, because the cluster is on hold.", gaugeValue,
		func(f *Figures) float64 { return flag(f.Server.Held) }},
	{"remit_stale_mappings", "Number of mappings that are beyond their lag bound, so that checks in their projects fail.", gaugeValue,
		func(f *Figures) float64 { return float64(f.Server.StaleMappings) }},
	{"remit_state_age_seconds", "Upper bound on the staleness of the node's state; -1 until it has heard from the leader.", gaugeValue, stateAge},
	{"remit_clock_ahead_seconds", "How far the node's clock is ahead of the clocks of most voters.", gaugeValue, func(f *Figures) float64 { return f.Server.ClockAhead.Seconds() }},
	{"remit_waiting_reads", "Number of reads waiting for a newer revision.", gaugeValue, func(f *Figures) float64 { return float64(f.Server.WaitingReads) }},
	{"remit_waiting_turns", "Number of expensive requests waiting in the fair queue.", gaugeValue, func(f *Figures) float64 { return float64(f.Server.WaitingTurns) }},
	{"remit_read_steps_total", "Work done by reads and previews, in steps of the work budget. A step takes about 50 ns.", counter,
		func(f *Figures) float64 { return float64(f.Server.ReadSteps) }},
	{"remit_type_errors_total", "Number of checks, lists and writes that did not fit the resource types of their project.", counter,
		func(f *Figures) float64 { return float64(f.Server.TypeErrors) }},
	{"remit_type_errors_rejected_total", "Number of checks, lists and writes that were rejected because they did not fit enforced resource types.", counter,
		func(f *Figures) float64 { return float64(f.Server.RejectedTypeErrors) }},
	{"remit_watchers", "Number of requests waiting for changes.", gaugeValue, func(f *Figures) float64 { return float64(f.Server.Watchers) }},
	{"remit_local_replicas", "Number of local replicas of the Go SDK following this node.", gaugeValue,
		func(f *Figures) float64 { return float64(f.Server.LocalReplicas) }},

	{"remit_raft_leader", "1 if the node is the leader.", gaugeValue, func(f *Figures) float64 { return flag(f.Cluster.Leads) }},
	{"remit_raft_leader_known", "1 if the node knows the current leader.", gaugeValue, func(f *Figures) float64 { return flag(f.Cluster.KnowsLeader) }},
	{"remit_raft_leader_changes_total", "Number of times that the node discovered a leader, including the same one again.", counter, func(f *Figures) float64 { return float64(f.Cluster.LeaderChanges) }},
	{"remit_raft_term", "Current Raft term of the node.", gaugeValue, func(f *Figures) float64 { return float64(f.Cluster.Term) }},
	{"remit_raft_last_index", "Index of the latest entry in the node's Raft log.", gaugeValue, func(f *Figures) float64 { return float64(f.Cluster.LastIndex) }},
	{"remit_raft_applied_revision", "Latest revision that the node has applied. The difference between nodes is their replication lag.", gaugeValue,
		func(f *Figures) float64 { return float64(f.Cluster.AppliedRevision) }},
	{"remit_raft_log_bytes", "Size of the Raft log, in bytes.", gaugeValue, func(f *Figures) float64 { return float64(f.Cluster.LogBytes) }},
	{"remit_raft_snapshot_index", "Raft index of the latest snapshot.", gaugeValue, func(f *Figures) float64 { return float64(f.Cluster.SnapshotIndex) }},
	{"remit_raft_snapshot_failures_total", "Number of failed snapshots.", counter, func(f *Figures) float64 { return float64(f.Cluster.FailedSnapshots) }},
	{"remit_read_index_rounds_total", "Number of rounds in which the node confirmed its leadership for fully consistent reads.", counter,
		func(f *Figures) float64 { return float64(f.Cluster.ReadIndexRounds) }},
	{"remit_decisions_dropped_total", "Number of decisions dropped because the decision log target was too slow.", counter,
		func(f *Figures) float64 { return float64(f.DroppedDecisions) }},
	{"remit_forward_auth_routes_stale", "1 if the route table file is invalid or unreadable, so that the node uses an earlier version.", gaugeValue,
		func(f *Figures) float64 { return flag(f.StaleRoutes) }},
	{"remit_disk_free_bytes", "Free space on the data directory's disk, in bytes.", gaugeValue, func(f *Figures) float64 { return float64(f.Cluster.FreeDiskBytes) }},
}

// backupGauges are absent without a continuous backup, so that no alert takes a missing backup for a current one.
var backupGauges = []gauge{
	{"remit_backup_age_seconds", "How long the oldest write that is not in the continuous backup has waited; 0 if it has all writes.", gaugeValue,
		func(f *Figures) float64 { return float64(f.Backup.AgeMs) / 1000 }},
	{"remit_backup_snapshot_age_seconds", "Age of the latest snapshot in the continuous backup; -1 if none is known.", gaugeValue, backupSnapshotAge},
	{"remit_backup_failures_total", "Number of failed attempts to list, upload or delete objects of the continuous backup.", counter,
		func(f *Figures) float64 { return float64(f.Backup.Failures) }},
	{"remit_backup_gaps_total", "Number of times that the node started the continuous backup again from a snapshot, leaving a gap.", counter,
		func(f *Figures) float64 { return float64(f.Backup.Gaps) }},
}

func backupSnapshotAge(f *Figures) float64 {
	if f.Backup.SnapshotTime == nil {
		return -1
	}
	return max(time.Since(f.Backup.SnapshotTime.AsTime()).Seconds(), 0)
}

func stateAge(f *Figures) float64 {
	if f.Server.Age < 0 {
		return -1
	}
	return f.Server.Age.Seconds()
}

// A collector asks for the figures once in each scrape.
type collector struct {
	read        func() *Figures
	gauges      []*prometheus.Desc
	connections *prometheus.Desc
	expiry      *prometheus.Desc
}

// Watch adds the figures that read returns at each scrape.
func (m *Metrics) Watch(read func() *Figures) {
	c := &collector{read: read, connections: prometheus.NewDesc("remit_connections",
		"Number of client connections, by port and by whether they presented a valid API key.", []string{"port", "key"}, nil),
		expiry: prometheus.NewDesc("remit_certificate_expiration_timestamp_seconds",
			"Expiry of the node's certificate and of its CA certificate, in Unix time. Absent without TLS.", []string{"certificate"}, nil)}
	for _, g := range slices.Concat(gauges, backupGauges) {
		c.gauges = append(c.gauges, prometheus.NewDesc(g.name, g.help, nil, nil))
	}
	m.registry.MustRegister(c)
}

// Describe names the figures.
func (c *collector) Describe(all chan<- *prometheus.Desc) {
	for _, desc := range append(c.gauges, c.connections, c.expiry) {
		all <- desc
	}
}

// Collect reads them.
func (c *collector) Collect(all chan<- prometheus.Metric) {
	figures := c.read()
	present := gauges
	if figures.Backup != nil {
		present = slices.Concat(gauges, backupGauges)
	}
	for i, g := range present {
		all <- prometheus.MustNewConstMetric(c.gauges[i], g.kind, g.value(figures))
	}
	for _, port := range figures.Connections {
		all <- prometheus.MustNewConstMetric(c.connections, gaugeValue, float64(port.Clients), port.Port, "yes")
		all <- prometheus.MustNewConstMetric(c.connections, gaugeValue, float64(port.Others), port.Port, "no")
	}
	if expiry := figures.Cluster.Expiry; expiry.Node != nil {
		all <- prometheus.MustNewConstMetric(c.expiry, gaugeValue, float64(expiry.Node.NotAfter.Unix()), "node")
		all <- prometheus.MustNewConstMetric(c.expiry, gaugeValue, float64(expiry.Authority.NotAfter.Unix()), "authority")
	}
}
