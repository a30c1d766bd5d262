package plans

// Owner says who has started a move, or has set a throttle. Package journal decides that, in its file owner.go.
type Owner int

// The owners.
const (
	UnknownOwner Owner = iota // The journal that would know was not read.
	Ballast
	AnotherTool
)

// String returns "ballast", "another tool" or "unknown".
func (o Owner) String() string {
	return [...]string{UnknownOwner: "unknown", Ballast: "ballast", AnotherTool: "another tool"}[o]
}
