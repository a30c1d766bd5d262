package config

import (
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
)

// blockSchema has the names that a kind of block can contain. Any other name is an error.
type blockSchema struct {
	name     string
	labels   []string
	required []string // attributes
	optional []string // attributes
	blocks   []blockSchema
}

// schema declares the language. Tests check that the code reads each attribute, and that
// docs/language.md describes it. A locals block can have any attribute.
var schema = []blockSchema{
	{
		name:     "variable",
		labels:   []string{"name"},
		optional: []string{"description", "sensitive", "default", "type"},
		blocks: []blockSchema{
			{name: "validation", required: []string{"condition", "error_message"}},
		},
	},
	{name: "locals"},
	{
		name:     "cluster",
		labels:   []string{"name"},
		optional: []string{"bootstrap", "cluster_id", "properties_file"},
		blocks: []blockSchema{
			{
				name:     "sasl",
				required: []string{"mechanism"},
				optional: []string{"username", "password", "token", "token_file", "region"},
			},
			{
				name:     "tls",
				optional: []string{"ca_file", "cert_file", "key_file", "ca_pem", "cert_pem", "key_pem", "key_password", "server_name"},
			},
		},
	},
	{
		name:     "broker",
		labels:   []string{"id"},
		optional: []string{"drain", "leaders", "dead", "rack", "weight", "disk"},
		blocks: []blockSchema{
			{name: "log_dir", labels: []string{"path"}, optional: []string{"drain", "dead"}},
		},
	},
	{name: "broker_class", labels: []string{"name"}, optional: []string{"brokers", "racks"}},
	{name: "team", labels: []string{"name"}, optional: []string{"topics"}},
	{name: "defaults", optional: append([]string{"topics", "undeclared"}, sharedAttributes...), blocks: sharedBlocks},
	{
		name:     "topic",
		labels:   []string{"name"},
		optional: append([]string{"for_each", "name", "allow_data_loss"}, sharedAttributes...),
		blocks:   sharedBlocks,
	},
	{name: "absent_topic", labels: []string{"name"}, optional: []string{"max_bytes", "allow_remote"}},
	{
		name:     "principal",
		labels:   []string{"name"},
		optional: []string{"writes", "reads", "groups", "transactional_ids", "owns"},
		blocks: []blockSchema{
			{name: "allow", required: []string{"resources", "operations"}, optional: []string{"hosts", "pattern_type"}},
			{name: "deny", required: []string{"resources", "operations"}, optional: []string{"hosts", "pattern_type"}},
		},
	},
	{name: "unmanaged", optional: []string{"replicas", "exclude", "expected"}},
	{name: "balance", optional: []string{"by", "tolerance", "max_copy"}},
	{
		name:     "policy",
		labels:   []string{"name"},
		required: []string{"condition", "error_message"},
		optional: []string{"topics", "severity"},
	},
	{
		name:     "builtin_policies",
		optional: []string{"few_replicas", "no_spare_replica", "broker_load", "unclean_election"},
	},
	{
		name: "apply",
		optional: []string{
			"throttle", "throttle_side", "max_write_delay", "max_moves_per_broker", "max_batch_partitions", "max_batch_bytes",
			"disk_headroom", "gate_timeout", "gate_settle", "stall_timeout", "elections", "reclaim_first",
			"on_failed_gate",
		},
	},
	{name: "journal", optional: []string{"backend", "topic"}},
}

// The attributes and blocks that topic and defaults share.
var (
	sharedAttributes = []string{"partitions", "replication_factor", "keyed", "ignore_config", "config", "min_insync_replicas"}
	sharedBlocks     = []blockSchema{
		{name: "replicas", optional: []string{"racks", "brokers", "class", "rack_spread", "per_rack", "pin", "balance"}},
		{name: "leaders", optional: []string{"racks", "brokers", "required", "balance"}},
	}
)

// topLevel is the schema of a file, for hcl.
var topLevel = blockSchema{blocks: schema}.forHCL()

// language has the schema of each block, for hcl, by paths such as "topic.replicas".
var language = schemasByPath("", schema)

func schemasByPath(prefix string, blocks []blockSchema) map[string]*hcl.BodySchema {
	byPath := map[string]*hcl.BodySchema{}
	for _, b := range blocks {
		byPath[prefix+b.name] = b.forHCL()
		maps.Copy(byPath, schemasByPath(prefix+b.name+".", b.blocks))
	}
	return byPath
}

func (b blockSchema) forHCL() *hcl.BodySchema {
	body := &hcl.BodySchema{}
	for _, name := range b.required {
		body.Attributes = append(body.Attributes, hcl.AttributeSchema{Name: name, Required: true})
	}
	for _, name := range b.optional {
		body.Attributes = append(body.Attributes, hcl.AttributeSchema{Name: name})
	}
	for _, inner := range b.blocks {
		body.Blocks = append(body.Blocks, hcl.BlockHeaderSchema{Type: inner.name, LabelNames: inner.labels})
	}
	return body
}

// hasName reports whether the block at a path can contain an attribute or a block.
func hasName(path, name string) bool {
	body := language[path]
	if body == nil {
		return false
	}
	isAttribute := slices.ContainsFunc(body.Attributes, func(a hcl.AttributeSchema) bool { return a.Name == name })
	isBlock := slices.ContainsFunc(body.Blocks, func(b hcl.BlockHeaderSchema) bool { return b.Type == name })
	return isAttribute || isBlock
}
